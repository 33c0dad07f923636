/* wait_report.c: compares a waiter's blockers with those that its gateway knows. */
#include "storage/txn/leader/wait_report.h"

#include "base/config/optimization.h"
#include "storage/txn/recovery/txn_recovery.h"

#define REPEAT_PAUSE_NS_MIN (800 * TXN_MS)
#define REPEAT_PAUSE_NS_MAX (3200 * TXN_MS)

static const struct kv_txn_id *id_at(const struct buf *ids, size_t offset)
{
    return (const struct kv_txn_id *)(ids->data + offset);
}

static bool contains(const struct buf *ids, const struct kv_txn_id *id)
{
    for (size_t at = 0; at < ids->len; at += sizeof *id)
        if (kv_txn_id_equal(id_at(ids, at), id))
            return true;
    return false;
}

static void set_ids(struct buf *ids, struct lock_txn *const *txns, uint32_t count)
{
    buf_reset(ids);
    for (uint32_t i = 0; i < count; i++)
        buf_put(ids, &txns[i]->id, sizeof txns[i]->id);
}

/* Returns whether a reported blocker is still running, but is not among the `current` ones. */
static bool has_false_edge(const struct wait_report *report, const struct buf *current)
{
    for (size_t at = 0; at < report->sent.len; at += sizeof(struct kv_txn_id)) {
        const struct kv_txn_id *id = id_at(&report->sent, at);
        if (!contains(current, id) && lock_table_txn(&report->g->locks, id))
            return true;
    }
    return false;
}

void wait_report_update(struct wait_report *report, struct lock_txn *const *blockers,
                        uint32_t count)
{
    mono_ns now = env_mono_ns(report->g->kv->env);
    /* If the list is full, each call may name other blockers. */
    bool is_due = now >= report->repeat_at || count == TXN_EDGES_MAX;
    for (uint32_t i = 0; i < count && !is_due; i++)
        is_due =
            contains(&report->seen, &blockers[i]->id) && !contains(&report->sent, &blockers[i]->id);
    set_ids(&report->seen, blockers, count);
    if ((!is_due && !has_false_edge(report, &report->seen)) ||
        !txn_edges_push(report->g, &report->waiter, report->since, blockers, count))
        return;
    set_ids(&report->sent, blockers, count);
    if (report->repeat_pause_ns < REPEAT_PAUSE_NS_MAX)
        report->repeat_pause_ns =
            report->repeat_pause_ns ? 2 * report->repeat_pause_ns : REPEAT_PAUSE_NS_MIN;
    report->repeat_at = now + report->repeat_pause_ns;
}

void wait_report_withdraw(struct wait_report *report)
{
    buf_reset(&report->seen);
    for (size_t at = 0; at < report->sent.len; at += sizeof(struct kv_txn_id)) {
        const struct lock_txn *txn = lock_table_txn(&report->g->locks, id_at(&report->sent, at));
        if (txn && txn->phase == LOCK_ACTIVE &&
            txn_edges_push(report->g, &report->waiter, report->since, NULL, 0)) {
            buf_reset(&report->sent);
            report->repeat_at = 0;
        }
    }
}

void wait_report_done(struct wait_report *report)
{
    buf_done(&report->sent);
    buf_done(&report->seen);
}
