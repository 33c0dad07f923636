/* lock_backoff.c: releases a statement's row locks while it waits for one of its rows. */
#include "executor/write/lock_backoff.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/write/lock_order.h"
#include "storage/kv_key_lock.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_write_many.h"

static bool may_wait_out_of_order(struct lock_backoff rows)
{
    const struct exec_env *env = &rows.lock->x->env;
    const struct kv_schema *schema = rows.lock->schema;
    if (rows.count < 2 || !kv_is_divided(env->kv, schema) ||
        !kv_may_have_other_writers(env->txn, schema))
        return false;

    uint64_t first = kv_key_lock_rank(env->kv, schema, rows.keys);
    for (uint32_t i = rows.count - 1; i > 0; i--)
        if (kv_key_lock_rank(env->kv, schema, &rows.keys[i]) != first)
            return true;
    return false;
}

/* Returns whether the rows are in so many groups that they are first requested at once (W15). */
static bool may_lock_at_once(struct lock_backoff rows)
{
    enum { COUNTED_MAX = 64 };
    const struct exec *x = rows.lock->x;
    const struct kv_schema *schema = rows.lock->schema;
    int64_t wanted = OPTIMIZATION(parallel_lock_groups);
    if (rows.count < wanted || rows.lock->wait != KV_WAIT || x->locks_in_order ||
        !kv_is_divided(x->env.kv, schema))
        return false;

    uint32_t groups[COUNTED_MAX], count = 0;
    for (uint32_t i = 0; i < rows.count && count < wanted && count < COUNTED_MAX; i++) {
        uint32_t at = 0;
        groups[count] = (uint32_t)(kv_key_lock_rank(x->env.kv, schema, &rows.keys[i]) >> 32);
        while (groups[at] != groups[count])
            at++;
        count += at == count;
    }
    return count == wanted || count == COUNTED_MAX;
}

static struct lock_backoff slice(struct lock_backoff rows, uint32_t start, uint32_t count_max)
{
    uint32_t left = rows.count - start;
    return (struct lock_backoff){rows.lock, rows.keys + start, left < count_max ? left : count_max};
}

/* Locks at most BATCH_ROWS rows. Sets *skipped to the index of the first skipped row, if any. */
static int lock_keys(struct lock_backoff rows, enum kv_wait wait, uint32_t *skipped,
                     struct err *err)
{
    struct exec *x = rows.lock->x;
    struct kv_lock_request request = {.schema = rows.lock->schema,
                                      .read = &x->read,
                                      .mode = rows.lock->mode,
                                      .wait = (uint8_t)wait,
                                      .same_row = true,
                                      .n_rows = rows.count,
                                      .keys = rows.keys};
    uint8_t results[BATCH_ROWS];
    struct batch *changed = NULL;
    kv_forgo_announcements(x->env.txn); /* The statement may wait before it writes the rows. */
    if (kv_lock(x->env.task, x->env.txn, &request, results, &changed, err))
        return err->code;
    batch_destroy(changed);

    const uint8_t *first = memchr(results, KV_ROW_SKIPPED, rows.count);
    if (first && skipped)
        *skipped = (uint32_t)(first - results);
    return compute_check(rows.count, err);
}

/* Returns a new sequence number. Unlike a savepoint, it does not end a bulk load. */
static uint32_t begin_attempt(struct exec *x)
{
    return kv_read_now(x->env.txn, &x->read).read_seq;
}

static int undo_attempt(struct exec *x, uint32_t since, struct err *err)
{
    if (kv_rollback_to(x->env.task, x->env.txn, since, err))
        return err->code;
    kv_unlock_since(x->env.task, x->env.txn, since);
    return 0;
}

/* Locks rows until one stays blocked, and sets *blocked to its index or else to their count. */
static int lock_until_blocked(struct lock_backoff rows, uint64_t wait_ns, uint32_t *blocked,
                              struct err *err)
{
    struct kv_txn *txn = rows.lock->x->env.txn;
    *blocked = rows.count;
    for (uint32_t at = 0; at < *blocked; at += BATCH_ROWS) {
        struct lock_backoff some = slice(rows, at, BATCH_ROWS);
        uint64_t timeout_ns = kv_exchange_lock_timeout(txn, wait_ns);
        int rc = wait_ns ? lock_keys(some, KV_WAIT, NULL, err) : ERR_LOCK_NOT_AVAILABLE;
        kv_exchange_lock_timeout(txn, timeout_ns);

        uint32_t skipped = some.count;
        if (rc == ERR_LOCK_NOT_AVAILABLE) {
            err_clear(err);
            rc = lock_keys(some, KV_SKIP_LOCKED, &skipped, err);
        }
        if (rc)
            return rc;
        if (skipped < some.count)
            *blocked = at + skipped;
    }
    return 0;
}

/* Locks all rows, or none if they stay contended. `wait_ns` limits the first attempt's waits. */
static int lock_all(struct lock_backoff rows, uint64_t wait_ns, struct err *err)
{
    enum { WAITS_PER_ATTEMPT = 4 }; /* An attempt of lock_order.h waits for many rows. */
    struct exec *x = rows.lock->x;
    for (int64_t i = 0; i < WAITS_PER_ATTEMPT * OPTIMIZATION(sorted_lock_attempts); i++) {
        uint32_t since = begin_attempt(x), blocked;
        int rc = lock_until_blocked(rows, i ? LOCK_ORDER_WAIT_NS_MAX : wait_ns, &blocked, err);
        if (rc || blocked == rows.count)
            return rc;
        if (undo_attempt(x, since, err))
            return err->code;

        /* This row is locked out of order, so even a brief wait for another could form a cycle. */
        since = begin_attempt(x);
        rc = lock_keys(slice(rows, blocked, 1), KV_WAIT, NULL, err);
        rc = rc ? rc : lock_until_blocked(rows, 0, &blocked, err);
        if (rc || blocked == rows.count)
            return rc;
        if (undo_attempt(x, since, err))
            return err->code;
    }
    return 0;
}

int lock_backoff_prepare(struct lock_backoff rows, bool has_triggers, uint8_t *scope,
                         struct err *err)
{
    if (!may_wait_out_of_order(rows))
        return 0;

    const struct exec *x = rows.lock->x;
    bool may_have_effects =
        has_triggers || x->plan->head->flags & (PLAN_VOLATILE | PLAN_CALLS_STABLE);
    if (may_have_effects || !kv_yield_is_unused(x->env.txn))
        return lock_all(rows, may_lock_at_once(rows) ? 0 : LOCK_ORDER_WAIT_NS_FIRST, err);
    *scope = LOCK_BACKOFF_STATEMENT;
    return 0;
}

/* Makes the request in all groups at once. If a row is locked, undoes it and clears *is_done. */
static int request_at_once(struct exec *x, lock_request_fn *request, void *arg, bool *is_done,
                           struct err *err)
{
    uint32_t since = begin_attempt(x);
    uint64_t timeout_ns = kv_exchange_lock_timeout(x->env.txn, KV_NO_WAIT_NS);
    int rc = request(arg, err);
    kv_exchange_lock_timeout(x->env.txn, timeout_ns);

    /* A caller that does not wait either undoes the request with its own attempt. */
    *is_done = !rc;
    if (rc != ERR_LOCK_NOT_AVAILABLE || timeout_ns == KV_NO_WAIT_NS)
        return rc;

    err_clear(err);
    x->locks_in_order = true;
    return undo_attempt(x, since, err);
}

int lock_backoff_run(struct lock_backoff rows, lock_request_fn *request, void *arg, struct err *err)
{
    struct exec *x = rows.lock->x;
    kv_yield_count_rows(x->env.txn, rows.count);

    bool is_done = false;
    if (may_lock_at_once(rows) && request_at_once(x, request, arg, &is_done, err))
        return err->code;
    if (is_done)
        return 0;

    bool may_yield = rows.lock->backoff == LOCK_BACKOFF_STATEMENT && kv_yield_is_unused(x->env.txn);
    bool may_repeat = rows.lock->backoff == LOCK_BACKOFF_REQUEST && may_wait_out_of_order(rows);
    if (!may_yield && !may_repeat)
        return request(arg, err);

    uint32_t since = begin_attempt(x);
    uint64_t timeout_ns = kv_exchange_lock_timeout(x->env.txn, LOCK_ORDER_WAIT_NS_FIRST);
    int rc = request(arg, err);
    kv_exchange_lock_timeout(x->env.txn, timeout_ns);
    if (rc != ERR_LOCK_NOT_AVAILABLE)
        return rc;

    err_clear(err);
    if (may_yield)
        return kv_yield_now(x->env.txn, err);
    if (undo_attempt(x, since, err) || lock_all(rows, 0, err))
        return err->code;
    return request(arg, err);
}
