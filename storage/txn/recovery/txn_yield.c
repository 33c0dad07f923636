/* txn_yield.c: decides whether a statement yields, and delays its next attempt. */
#include "storage/txn/recovery/txn_yield.h"

#include "storage/kv_cluster_version.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_yield.h"

enum { YIELDS_MAX = 32 };
#define PAUSE_NS_PER_YIELD (1000 * TXN_MS)
#define POLL_NS (20 * TXN_MS)
/* By then, the leaders have withdrawn the edges that led to the released locks. */
#define STALE_EDGE_NS (2 * TXN_EDGE_NS)

/* ---- the running statement ---- */

struct kv_yield *kv_yield_exchange(struct kv_txn *txn, struct kv_yield *yield)
{
    struct kv_yield *previous = txn->waits.yield;
    txn->waits.yield = yield;
    return previous;
}

void kv_yield_count_rows(struct kv_txn *txn, uint32_t count)
{
    if (txn->waits.yield)
        txn->waits.yield->row_count += count;
}

bool kv_yield_is_unused(const struct kv_txn *txn)
{
    return txn->waits.yield && !txn->waits.yield->count &&
           txn->waits.yield->can_repeat(txn->waits.yield);
}

static int request_retry(struct kv_txn *txn, struct err *err)
{
    if (txn->retry != KV_RETRY_TXN)
        txn->retry = KV_RETRY_GATE;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access: the statement must release its row locks");
}

int kv_yield_now(struct kv_txn *txn, struct err *err)
{
    txn->waits.yield->count++;
    return request_retry(txn, err);
}

/* ---- cycles ---- */

static bool repeats_futile_wait(const struct kv_yield *yield, const struct txn_wait *wait)
{
    for (uint32_t i = 0; yield && yield->state == KV_YIELD_FUTILE && i < wait->n; i++)
        if (kv_txn_id_equal(&wait->edges[i].txn, &yield->blocker))
            return true;
    return false;
}

static bool is_futile_for(const struct kv_yield *yield, const struct kv_txn_id *waiter)
{
    for (uint32_t i = 0; waiter && i < yield->futile_count; i++)
        if (kv_txn_id_equal(&yield->futile_for[i], waiter))
            return true;
    return false;
}

enum txn_remedy txn_yield_remedy(const struct kv_txn *txn, const struct txn_wait *wait,
                                 const struct kv_txn_id *waiter)
{
    const struct kv_yield *yield = txn->waits.yield;
    if (!yield || !wait->n)
        return TXN_NO_REMEDY;
    if (wait == &txn->waits.outside)
        return yield->state == KV_YIELD_PAUSED ? TXN_CAN_RESUME : TXN_NO_REMEDY;

    bool is_exhausted = yield->count >= YIELDS_MAX || yield->futile_count >= KV_FUTILE_YIELDS_MAX;
    bool may_help = yield->row_count > 1 && !is_exhausted && !is_futile_for(yield, waiter);
    return may_help && yield->can_repeat(yield) ? TXN_CAN_YIELD : TXN_NO_REMEDY;
}

hlc_time txn_yield_wait_start(const struct kv_txn *txn, const struct txn_wait *wait)
{
    return repeats_futile_wait(txn->waits.yield, wait) ? txn->waits.yield->blocked_since
                                                       : wait->since;
}

bool txn_yield_apply(struct kv_txn *txn, const struct txn_wait *wait,
                     const struct kv_txn_id *waiter, const struct kv_txn_id *blocker)
{
    struct kv_yield *yield = txn->waits.yield;
    enum txn_remedy remedy = txn_yield_remedy(txn, wait, waiter);
    if (remedy == TXN_CAN_RESUME) {
        yield->state = KV_YIELD_FUTILE;
        yield->futile_for[yield->futile_count++] = *waiter;
        kv_txn_waits_for(txn, NULL, 0, NULL, KV_WAIT_FOR_HOLDERS);
    } else if (remedy == TXN_CAN_YIELD) {
        yield->blocked_since = txn_yield_wait_start(txn, wait);
        yield->state = KV_YIELD_ASKED;
        yield->count++;
        yield->blocker = *blocker;
    }
    return remedy == TXN_CAN_YIELD;
}

int txn_yield_fail_request(struct kv_txn *txn, struct err *err)
{
    const struct kv_yield *yield = txn->waits.yield;
    bool yields = yield && yield->state == KV_YIELD_ASKED && yield->can_repeat(yield);
    return yields ? request_retry(txn, err) : txn_fail_deadlock(txn, err);
}

/* ---- the pause ---- */

/* The time is limited because the blocker may release the row by a rollback to a savepoint. */
static int await_blocker(struct task *task, struct kv_txn *txn, const struct kv_yield *yield,
                         struct err *err)
{
    uint64_t limit_ns = yield->count * PAUSE_NS_PER_YIELD;
    if (txn->options.lock_timeout_ns && txn->options.lock_timeout_ns < limit_ns)
        limit_ns = txn->options.lock_timeout_ns;

    mono_ns start = env_mono_ns(txn->kv->env);
    while (txn_gateway_knows(task, txn->kv, &yield->blocker) && yield->state == KV_YIELD_PAUSED) {
        uint64_t waited_ns = env_mono_ns(txn->kv->env) - start;
        if (waited_ns >= limit_ns)
            break;
        if (waited_ns >= STALE_EDGE_NS)
            kv_txn_waits_for(txn, &yield->blocker, 1, NULL, KV_WAIT_FOR_HOLDERS);
        if (kv_txn_victim(txn, err) || task_sleep(task, POLL_NS, err))
            return err->code;
    }
    return 0;
}

int kv_yield_pause(struct task *task, struct kv_txn *txn, struct kv_yield *yield, struct err *err)
{
    yield->row_count = 0;
    if (yield->state != KV_YIELD_ASKED)
        return 0;

    struct kv_yield *outer = kv_yield_exchange(txn, yield);
    yield->state = KV_YIELD_PAUSED;
    int rc = await_blocker(task, txn, yield, err);

    kv_txn_waits_for(txn, NULL, 0, NULL, KV_WAIT_FOR_HOLDERS);
    if (yield->state == KV_YIELD_PAUSED)
        yield->state = KV_YIELD_NONE;
    kv_yield_exchange(txn, outer);
    return rc;
}
