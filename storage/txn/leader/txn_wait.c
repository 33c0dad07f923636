/* txn_wait.c: waits for a lock or for the end of a transaction. A waiter periodically checks the
 * transactions that block it. It starts recovery for one whose outcome stays undecided, and reports
 * running ones to the node of its own session for deadlock detection. */
#include <assert.h>

#include "storage/kv_availability.h"
#include "storage/txn/group/lock_queue.h"
#include "storage/txn/group/txn_spill_tablet.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/wait_report.h"
#include "storage/txn/recovery/txn_recovery.h"

#define INGEST_WAIT_NS (500 * TXN_MS)

static uint64_t wait_tick_ns(const struct kv *kv)
{
    return kv->recover_ns < TXN_EDGE_NS ? kv->recover_ns : TXN_EDGE_NS;
}

/* Returns the time of a waiter's next check. All waiters use the same times, so that they share one
 * iteration of the event loop. */
static mono_ns find_next_tick(const struct kv *kv)
{
    uint64_t tick_ns = wait_tick_ns(kv);
    return (env_mono_ns(kv->env) + tick_ns / 2) / tick_ns * tick_ns + tick_ns;
}

static bool is_long_undecided(struct txn_group *g, struct lock_txn *other)
{
    if (other->phase == LOCK_ACTIVE)
        return false;
    uint64_t now = env_mono_ns(g->kv->env);
    if (!other->published_ns)
        other->published_ns = now;
    return now - other->published_ns >= g->kv->recover_ns;
}

/* Returns the lost group on which the transaction's outcome depends, or 0 (O10). */
static uint32_t find_lost_group(const struct txn_group *g, const struct lock_txn *other)
{
    bool is_lost =
        other->lost_group && !other->settling && !kv_group_has_quorum(g->kv, other->lost_group);
    return is_lost ? other->lost_group : 0;
}

static int fail_in_doubt(uint32_t lost_group, struct err *err)
{
    err_set(
        err, ERR_SYSTEM_ERROR,
        "the statement depends on a transaction whose outcome is unknown: group %u has no leader",
        lost_group);
    return kv_hint_lost_group(lost_group, err);
}

static int fail_deadline(bool lock_timeout, struct err *err)
{
    if (lock_timeout)
        return err_set(err, ERR_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
    return err_set(err, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");
}

static int fail_wait(int code, struct err *err)
{
    /* The session's node adds the details of the deadlock to this error. */
    if (code == ERR_DEADLOCK_DETECTED)
        return err_set(err, ERR_DEADLOCK_DETECTED, "deadlock detected");
    return err_set(err, code, "the transaction was aborted while it waited for a lock");
}

/* Starts recovery for blocking transactions whose outcome has been undecided for too long, and
 * reports running blockers to the node of the waiting session for deadlock detection. Returns a
 * lost group on which a blocker depends, or 0. */
static uint32_t check_blockers(struct txn_group *g, struct lock_waiter *waiter,
                               struct wait_report *report)
{
    struct lock_txn *blockers[TXN_EDGES_MAX];
    uint32_t n = lock_queue_edges(&g->locks, waiter, blockers, TXN_EDGES_MAX);
    bool waits_for_running = list_first(&waiter->row->waiters) != &waiter->link;
    for (uint32_t i = 0; i < n; i++) {
        blockers[i]->is_reported = true;
        if (is_long_undecided(g, blockers[i]))
            txn_recover_start(g, blockers[i]);
        uint32_t lost_group = find_lost_group(g, blockers[i]);
        if (lost_group)
            return lost_group;

        if (blockers[i]->phase != LOCK_ACTIVE)
            continue;
        waits_for_running = true;
        /* Makes txn_upkeep.c ask the node that runs the blocking transaction whether that
         * transaction still exists. */
        blockers[i]->in_the_way = true;
    }

    if (waits_for_running)
        wait_report_update(report, blockers, n);
    else
        wait_report_withdraw(report);
    return 0;
}

/* Waits until the queued waiter is granted or has failed. After an error, the waiter is still in
 * the queue. */
static int await_grant(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct lock_waiter *waiter, struct wait_report *report, struct err *err)
{
    struct env *env = g->kv->env;
    uint64_t start = env_mono_ns(env), tick = start + wait_tick_ns(g->kv);
    uint64_t lock_until = call->lock_timeout_ns ? start + call->lock_timeout_ns : TASK_FOREVER;
    uint64_t until = call->deadline_ns ? call->deadline_ns : TASK_FOREVER;

    while (!waiter->granted && !waiter->failed) {
        uint64_t now = env_mono_ns(env);
        if (now >= lock_until && lock_only_settles(waiter->txn, waiter->row, waiter->mode))
            lock_until = now + TXN_MS;
        if (now >= lock_until || now >= until)
            return fail_deadline(lock_until <= until, err);

        uint64_t next = lock_until < until ? lock_until : until;
        enum park_result parked = task_park(task, tick < next ? tick : next);
        if (waiter->granted || waiter->failed)
            break;
        if (parked == PARK_CANCELED)
            return task_cancel_error(task, err);

        /* A reported blocker may have made way. Its edge must be gone before it waits itself. */
        if (env_mono_ns(env) >= tick)
            tick = find_next_tick(g->kv);
        else if (parked != PARK_WOKEN || !report->sent.len)
            continue;

        uint32_t lost_group = check_blockers(g, waiter, report);
        if (lost_group)
            return fail_in_doubt(lost_group, err);
    }
    return 0;
}

/* Returns whether a holder in the way is committing, and no client can know its outcome yet. */
static bool is_held_by_replicating(const struct lock_txn *txn, const struct lock_row *row,
                                   uint8_t mode)
{
    list_each(struct lock_holder, holder, &row->holders, row_link)
    {
        if (holder->txn != txn && lock_row_conflict(row, holder->mode, mode) &&
            lock_txn_is_replicating(holder->txn))
            return true;
    }
    return false;
}

int txn_wait_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct lock_txn *txn, struct lock_row *row, uint8_t mode, uint8_t wait,
                  bool *granted, struct txn_result *result, struct err *err)
{
    *granted = false;
    /* Even NOWAIT and SKIP LOCKED wait for a holder that may have committed. Internal requests wait
     * for any commit, because their alternative costs more. Only a statement's locks name rows that
     * it has scanned. */
    bool settles = lock_only_settles(txn, row, mode) &&
                   !(call->flags & TXN_CALL_SAME_ROW && is_held_by_replicating(txn, row, mode));
    if (wait == KV_SKIP_LOCKED && !settles)
        return 0;
    if ((wait == KV_NOWAIT || call->is_replay) && !settles)
        return err_set(err, ERR_LOCK_NOT_AVAILABLE, "could not obtain lock on %s",
                       row->space->shard == LOCK_SHARD_CHANGES ? "relation" : "row");

    raft_term term = g->term;
    uint64_t incarnation = txn->incarnation;
    struct txn_sleeper sleeper = {task};
    struct lock_waiter waiter = {.owner = &sleeper,
                                 .since = hlc_now(g->kv->hlc),
                                 .is_only_wait = call->flags & TXN_CALL_ONLY_WAIT};
    struct wait_report report = {.g = g, .waiter = call->txn, .since = waiter.since};
    lock_wait(&g->locks, &waiter, txn, row, mode);
    if (row->space->shard == LOCK_SHARD_CHANGES)
        resolve_queue_flush(&g->resolves);

    int code = await_grant(task, g, call, &waiter, &report, err);
    if (code)
        lock_wait_cancel(&g->locks, &waiter);
    if (waiter.granted)
        wait_report_withdraw(&report);
    wait_report_done(&report);
    if (code)
        return code;

    if (waiter.failed == TXN_WAIT_LOST || !txn_group_is_leading(g, term)) {
        txn_result_elsewhere(g, result);
        return 0;
    }

    /* The transaction may also have ended between the grant and this fiber's turn. */
    if (waiter.failed || !txn_has_locks(g, &call->txn, term, incarnation)) {
        result->retry = KV_RETRY_TXN;
        return fail_wait(waiter.failed ? waiter.failed : ERR_SERIALIZATION_FAILURE, err);
    }

    *granted = true;
    return 0;
}

int txn_wait_end(struct task *task, struct txn_group *g, struct lock_txn *other,
                 uint64_t deadline_ns, bool *ended, hlc_time *outcome_ts, struct err *err)
{
    struct env *env = g->kv->env;
    raft_term term = g->term;
    struct txn_sleeper sleeper = {task};
    struct lock_watch watch = {.owner = &sleeper};
    uint64_t until = deadline_ns ? deadline_ns : TASK_FOREVER;
    lock_watch_add(&watch, other);
    if (other->is_resolve_queued)
        resolve_queue_flush(&g->resolves);

    while (!watch.ended) {
        uint64_t now = env_mono_ns(env);
        if (now >= until) {
            lock_watch_remove(&watch);
            return fail_deadline(false, err);
        }

        uint64_t tick = now + wait_tick_ns(g->kv);
        enum park_result parked = task_park(task, tick < until ? tick : until);
        if (watch.ended)
            break;
        if (parked == PARK_CANCELED) {
            lock_watch_remove(&watch);
            return task_cancel_error(task, err);
        }

        if (is_long_undecided(g, other))
            txn_recover_start(g, other);
        uint32_t lost_group = find_lost_group(g, other);
        if (lost_group) {
            lock_watch_remove(&watch);
            return fail_in_doubt(lost_group, err);
        }
    }

    *ended = txn_group_is_leading(g, term);
    /* The clock has passed the commit timestamp, so a new snapshot sees the commit. */
    assert(!*ended || watch.outcome_ts <= hlc_last(g->kv->hlc));
    *outcome_ts = watch.outcome_ts;
    return 0;
}

/* Returns whether the tablet sizes suggest that the table will take over the transaction's spilled
 * rows for this shard as whole files, which takes little more than a flush (transactions.md, B10).
 */
static bool is_about_to_ingest(const struct txn_group *g, const struct lock_txn *txn,
                               uint64_t storage, uint16_t shard)
{
    const struct lsm *ingest_tablet = txn_find_ingest_tablet(g, txn, storage, shard);
    const struct lsm *side = group_tablet(g->group, txn->spill, 0);
    return ingest_tablet && side && txn_spill_tablet_is_large(g->kv, ingest_tablet) &&
           !txn_spill_tablet_is_large(g->kv, side);
}

void txn_wait_for_ingestion(struct task *task, struct txn_group *g, uint64_t storage,
                            uint16_t shard, const struct kv_read *read)
{
    list_each(struct lock_txn, t, &g->locks.spilled, spill_link)
    {
        if (!t->settling || t->outcome_ts > read->read_ts ||
            !is_about_to_ingest(g, t, storage, shard))
            continue;
        /* The time limit counts from the commit, so that a slow handover of the transaction's files
         * does not delay one read after another. */
        uint64_t now_us = hlc_wall_us(g->kv->hlc), at_us = hlc_micros(t->outcome_ts);
        uint64_t age_ns = now_us > at_us ? (now_us - at_us) * 1000 : 0;
        if (age_ns >= INGEST_WAIT_NS)
            continue;
        uint64_t until = env_mono_ns(g->kv->env) + INGEST_WAIT_NS - age_ns;
        bool ended;
        hlc_time ts;
        /* A timeout is expected here, and the read detects any other error itself. */
        struct err ignored;
        until = read->deadline_ns && read->deadline_ns < until ? read->deadline_ns : until;
        (void)!txn_wait_end(task, g, t, until, &ended, &ts, &ignored);
        return;
    }
}
