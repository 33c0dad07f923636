/* txn_restore.c: restores one transaction at a new leader (failover.md, G5). */
#include "storage/txn/entry/txn_operation.h"
#include "storage/txn/group/gateway_fence.h"
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/group/txn_prepared_set.h"
#include "storage/txn/leader/txn_announce.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_permit.h"
#include "storage/txn/leader/txn_reclaim.h"
#include "storage/txn/route/txn_route.h"

enum { OPERATION_WORK_UNITS = 100, SMALL_LOG_BYTES = 32 * 1024 };

struct restore {
    struct task *task;
    struct txn_group *g;
    const struct txn_lock_report *report;
    raft_term term;
    uint64_t incarnation, deadline_ns;
};

static bool is_in_log(const struct restore *r)
{
    const struct lock_txn *txn = lock_table_txn(&r->g->locks, &r->report->txn);
    struct txn_answer outcome;
    return (txn && (txn->phase != LOCK_ACTIVE || txn->parked || txn->dropping)) ||
           txn_state_outcome(r->g->group, &r->report->txn, r->report->slot, &outcome);
}

/* Recovery may have committed the transaction and removed its traces from this group. Only the
 * anchor group then knows that it must not be prepared again. */
static bool is_undecided_at_anchor(const struct restore *r)
{
    struct txn_call look = {.op = TXN_OP_LOOK,
                            .group = r->report->anchor_group,
                            .txn = r->report->txn,
                            .session = r->report->slot,
                            .deadline_ns = r->deadline_ns};
    struct txn_result result = {0};
    struct txn_answer answer;
    struct err ignored;
    if (!look.session || look.group == group_id(r->g->group))
        return true;

    bool is_undecided = !txn_send(r->task, r->g->kv, &look, true, &result, &ignored) &&
                        txn_answer_decode(result.body.data, result.body.len, &answer) &&
                        (answer.verdict == TXN_NONE || answer.verdict == TXN_STAGING);
    buf_done(&result.body);
    return is_undecided && txn_group_is_leading(r->g, r->term);
}

/* The spill tablet may have rows of a request that will be sent again. */
static bool drop_spilled_rows(const struct restore *r)
{
    struct txn_held held;
    struct txn_answer answer;
    struct buf entry = {0};
    struct err ignored;
    uint8_t status = TXN_FAILED;
    if (!txn_state_held(r->g->group, &r->report->txn, &held))
        return true;

    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_SPILL_DROP, .txn = r->report->txn},
                      NULL);
    int code = txn_propose_patiently(r->task, r->g, &entry, &status, &answer, &ignored);
    buf_done(&entry);
    return !code && status == TXN_OK && txn_group_is_leading(r->g, r->term);
}

static struct lock_txn *find_txn(const struct restore *r)
{
    bool exists = txn_has_locks(r->g, &r->report->txn, r->term, r->incarnation);
    return exists ? lock_table_txn(&r->g->locks, &r->report->txn) : NULL;
}

/* The rows cannot have changed, so the operation is not checked against a snapshot again. */
static bool replay_operation(const struct restore *r, const struct txn_operation *operation)
{
    struct txn_call call = {.op = operation->op,
                            .isolation = KV_READ_COMMITTED,
                            .group = group_id(r->g->group),
                            .seq = operation->seq,
                            .txn = r->report->txn,
                            .lock_epoch = r->term,
                            .incarnation = r->incarnation,
                            .read_ts = HLC_MAX,
                            .deadline_ns = r->deadline_ns,
                            .flags = operation->flags,
                            .body = operation->body,
                            .body_len = operation->body_len,
                            .is_replay = true};

    struct txn_result result = {0};
    struct err err;
    err_clear(&err);
    int code = call.op == TXN_OP_WRITE  ? txn_eval_write(r->task, r->g, &call, &result, &err)
               : call.op == TXN_OP_LOCK ? txn_eval_lock(r->task, r->g, &call, &result, &err)
                                        : txn_eval_change(r->task, r->g, &call, &result, &err);

    bool is_done = !code && result.status == TXN_OK &&
                   txn_first_unwritten_row(&result.body) == result.body.len;
    if (code)
        log_event(r->g->kv->env->log, LOG_INFO, "lock_replay_failed", LOG_U64("group", call.group),
                  LOG_U64("gateway", call.txn.gateway), LOG_ERR(&err));
    buf_done(&result.body);
    return is_done;
}

static bool replay(const struct restore *r, struct lock_txn *txn)
{
    const struct txn_lock_report *report = r->report;
    struct buf_reader in = report->operations;
    bool is_large = buf_reader_left(&in) > SMALL_LOG_BYTES;
    uint32_t seq = txn->seq; /* That of its table locks, which came from the log. */
    txn->seq = 0;

    for (struct txn_operation operation; txn_operation_take(&in, &operation);) {
        task_tick(r->task, OPERATION_WORK_UNITS);
        bool is_too_late = is_large && env_mono_ns(r->g->kv->env) > r->deadline_ns;
        if (is_too_late || !replay_operation(r, &operation))
            return false;
    }

    txn = find_txn(r);
    if (!txn || in.bad)
        return false;

    seq = txn->seq > seq ? txn->seq : seq;
    txn->seq = seq < report->buffered_seq ? seq : report->buffered_seq;
    txn->request = report->request;
    txn->buffered_applied = report->buffered_applied;
    if (!(report->flags & TXN_REPORT_HAS_MARKS))
        txn_end_announced_writes(txn);
    return true;
}

enum txn_restored txn_restore(struct task *task, struct txn_group *g,
                              const struct txn_lock_report *report, const struct buf *handover,
                              uint64_t deadline_ns)
{
    struct restore r = {task, g, report, g->term, 0, deadline_ns};
    bool is_logged = !(report->flags & TXN_REPORT_UNLOGGED);
    if (is_in_log(&r))
        return TXN_IS_IN_LOG;

    /* If the locks are older than their gateway's fence, others may have written the rows since. */
    if (!gateway_fence_admits(g, report->txn.gateway, report->name))
        return TXN_IS_LOST;

    /* Both steps can wait, so the log is checked again afterwards. */
    bool is_ready = is_undecided_at_anchor(&r) && (!is_logged || drop_spilled_rows(&r));
    if (!is_ready || is_in_log(&r))
        return TXN_IS_LOST;

    struct lock_txn *txn = lock_table_txn(&g->locks, &report->txn);
    if (!txn)
        txn = lock_table_txn_add(&g->locks, &report->txn);
    r.incarnation = txn->incarnation;
    txn->started = report->started;
    txn->anchor_group = report->anchor_group;
    txn->isolation = report->isolation;

    bool is_restored =
        is_logged ? replay(&r, txn) : handover_restore_locks(g, handover, txn, report->name);
    txn = find_txn(&r);
    if (txn && is_restored) {
        txn->first_epoch = report->name.epoch;
        txn->first_incarnation = report->name.incarnation;
        if (report->flags & TXN_REPORT_HAS_MARKS || report->buffered_seq != UINT32_MAX)
            txn->pinned_table = LOCK_ANY_TABLE;
        txn_permit_inherit(g, report->txn.gateway);
        return TXN_IS_RESTORED;
    }

    if (txn && !txn->kept) /* Locks in the log end when the gateway aborts. */
        txn_group_end(g, txn, ERR_SERIALIZATION_FAILURE);
    return TXN_IS_LOST;
}
