/* The leader's answers, by the kind of the request; here those that need no rows. */
#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_tag.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/group/clock_service.h"
#include "storage/txn/group/gateway_fence.h"
#include "storage/txn/leader/txn_backfill.h"
#include "storage/txn/leader/txn_combined.h"
#include "storage/txn/leader/txn_copy_conflicts.h"
#include "storage/txn/leader/txn_prepared.h"
#include "storage/txn/leader/txn_range_stats.h"
#include "storage/txn/leader/txn_reclaim.h"
#include "storage/txn/leader/txn_reconcile.h"
#include "storage/txn/leader/txn_serial.h"
#include "storage/txn/leader/txn_spill_direct.h"

/* A late request to keep or park their locks must not get its entry behind the one that ends them:
 * it would stay without the locks, and the next leader would find a row held twice. */
static void note_dropping(struct txn_group *g, const struct txn_command *c)
{
    struct buf_reader in = c->items;
    struct txn_finish f;
    for (uint32_t i = 0; i < c->n_items && txn_finish_take(&in, &f); i++) {
        struct lock_txn *txn = f.what == TXN_DROP_KEPT ? lock_table_txn(&g->locks, &f.txn) : NULL;
        if (txn && txn->phase == LOCK_ACTIVE)
            txn->dropping = true;
    }
}

/* Returns whether applying the item would change nothing, because a notice has resolved it. */
static bool is_resolved(const struct txn_group *g, const struct txn_finish *f)
{
    struct txn_command prepared;
    struct txn_answer known;
    return f->what == TXN_RESOLVE && f->outcome == TXN_COMMITTED &&
           !txn_state_prepared(g->group, &f->txn, &prepared) &&
           txn_state_outcome(g->group, &f->txn, 0, &known) && known.verdict == TXN_COMMITTED;
}

/* Copies a FINISH command without those items (C9), and returns whether any are left. */
static bool copy_unresolved(const struct txn_group *g, struct txn_command c, struct buf *out)
{
    uint32_t count = 0;
    struct txn_finish f;
    txn_command_begin(out, &(struct txn_command){.kind = TXN_FINISH}, NULL);
    for (const uint8_t *at = c.items.at; c.n_items-- && txn_finish_take(&c.items, &f);
         at = c.items.at) {
        if (is_resolved(g, &f))
            continue;
        buf_put(out, at, (size_t)(c.items.at - at));
        count++;
    }
    txn_command_set_items(out, count);
    return count > 0;
}

static int eval_propose(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err)
{
    struct txn_answer answer;
    struct buf command = {0};
    struct txn_command parsed;
    if (!txn_command_decode(call->body, call->body_len, &parsed))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "transaction command is malformed");
    if (parsed.kind == TXN_FINISH) {
        int failed = txn_reconcile_aborts(task, g, &parsed, result, err);
        if (failed || result->status != TXN_OK)
            return failed;
        note_dropping(g, &parsed);
    }
    bool has_rows = parsed.kind == TXN_BULK || parsed.kind == TXN_CHUNK ||
                    (parsed.kind == TXN_STAGE && parsed.session == TXN_STAGE_WRITE);
    command.task = has_rows ? task : NULL;
    if (parsed.kind != TXN_FINISH) {
        buf_put(&command, call->body, call->body_len);
    } else if (!copy_unresolved(g, parsed, &command)) {
        buf_done(&command);
        txn_answer_put(&result->body, &(struct txn_answer){.verdict = TXN_DONE});
        return 0;
    }
    mem_tag_buf(BUDGET_RPC, &command);
    txn_command_set_stamp(&command, hlc_now(g->kv->hlc));
    int code = has_rows ? txn_propose_patiently(task, g, &command, &result->status, &answer, err)
                        : txn_group_propose(task, g, &command, &result->status, &answer, err);
    buf_done(&command);
    if (result->status == TXN_OK)
        txn_answer_put(&result->body, &answer);
    return code;
}

/* R22. Returns the largest timestamp up to `clock` that is below the commits that are still being
 * replicated, but not below anything that may have been acknowledged. */
static hlc_time choose_below_commits(const struct txn_group *g, hlc_time clock)
{
    hlc_time below = clock, floor = txn_group_find_floor(g);
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (!txn || txn->phase == LOCK_ACTIVE)
            continue;
        if (!lock_txn_is_replicating(txn))
            floor = txn->prep_ts > floor ? txn->prep_ts : floor;
        else if (txn->prep_ts <= below)
            below = txn->prep_ts - 1;
    }
    return floor > clock ? clock : floor > below ? floor : below;
}

/* Returns whether another group may commit keys of the request's tables that the directory still
 * has here (ranges.md, N10). A request that names no table may be for any. */
static bool has_keys_in_transit(const struct txn_group *g, const struct txn_call *call)
{
    if (!g->ranges.has_released)
        return false;

    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    for (; buf_reader_left(&in) && !in.bad; (void)buf_take_u8(&in))
        if (owned_ranges_are_in_transit(g, buf_take_varint(&in)))
            return true;
    return !call->body_len;
}

/* First the transaction's own locks: a statement that met their loss in a fragment on another node
 * may not begin again for ever. Then the table locks that are in the way of what the statement
 * names. Then the clock, and who is prepared here without an outcome: an acknowledged one may come
 * out above the statement's timestamp, and be resolved before the statement's scan could meet its
 * rows. */
static int eval_open(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    uint32_t n = 0;
    raft_index applied = g->applied;
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct txn_use use = {.txn = &call->txn, .deadline_ns = call->deadline_ns};
    if (has_keys_in_transit(g, call)) {
        owned_ranges_await(task, g);
        if (!txn_is_serving(g, result))
            return 0;
        if (txn_reclaim_delays(g, call)) {
            result->status = TXN_BUSY;
            return 0;
        }
    }
    if (call->incarnation && !txn_has_locks(g, &call->txn, call->lock_epoch, call->incarnation))
        return txn_fail_locks_lost(result, err);
    while (buf_reader_left(&in)) {
        bool waited = true;
        use.table = buf_take_varint(&in);
        use.mode = buf_take_u8(&in);
        if (in.bad || !use.mode || use.mode > KV_ACCESS_EXCLUSIVE)
            return err_set(err, ERR_PROTOCOL_VIOLATION,
                           "snapshot acquisition message is malformed");
        while (waited) {
            int code = txn_check_table_locks(task, g, &use, &waited, result, err);
            if (code || result->status != TXN_OK)
                return code;
        }
    }
    result->clock = hlc_now(g->kv->hlc);
    assert(result->clock > call->clock); /* R1 */
    /* A slow move must not block the other keys, so the group only does not count as opened. */
    if (has_keys_in_transit(g, call)) {
        buf_put_u8(&result->body, 0);
        return 0;
    }
    /* The holder of a table lock that was waited for may have committed in other groups only. */
    bool is_below = call->flags & TXN_CALL_BELOW_COMMITS && g->applied == applied;
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (!txn || txn->phase == LOCK_ACTIVE || txn->one_group || lock_txn_is_visible(txn) ||
            (is_below && lock_txn_is_replicating(txn)))
            continue;
        /* With too many to name, the group does not count as opened. */
        if (++n > OPTIMIZATION(snapshot_pending_commits)) {
            buf_reset(&result->body);
            buf_put_u8(&result->body, 0);
            return 0;
        }
        kv_txn_id_put(&result->body, &txn->id);
    }
    if (is_below)
        result->clock = choose_below_commits(g, result->clock);
    return 0;
}

static int eval_enroll(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    struct txn_call open = *call;
    raft_term term = g->term;
    int code = txn_serial_admit(task, g, call, result, err);
    if (code || result->status != TXN_OK)
        return code;
    open.body++;
    open.body_len--;
    code = eval_open(task, g, &open, result, err);
    if (code || result->status != TXN_OK)
        return code;
    if (!txn_group_is_leading(g, term))
        txn_result_elsewhere(g, result);
    else if (txn_is_serving(g, result))
        txn_serial_enroll(g, call, result);
    return 0;
}

static int eval_look(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct txn_answer answer = {.verdict = TXN_NONE};
    struct txn_record record;
    /* A large request of a job first asks whether the leader is ready, and has no transaction. */
    if (call->txn.gateway && txn_state_record(g->group, &call->txn, &record)) {
        answer.verdict = record.status;
        answer.epoch = record.epoch;
        answer.ts = record.ts;
        answer.n_groups = record.n_groups;
        for (uint32_t i = 0; i < record.n_groups && i < TXN_GROUPS_MAX; i++)
            answer.groups[i] = (uint16_t)load_le32(record.groups + 4 * i);
    } else if (call->txn.gateway) {
        txn_state_outcome(g->group, &call->txn, call->session, &answer);
    }
    txn_answer_put(&result->body, &answer);
    return 0;
}

/* Asked to (a body), it tells whether the locks stood until now: 1, or 0. */
static int eval_abort(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    struct lock_name name = {call->lock_epoch, call->incarnation};
    /* Locks that no fence covers have lasted until the gateway withdrew them (failover.md, G4). */
    if (call->body_len)
        buf_put_u8(&result->body,
                   txn_is_named(g, txn, name.epoch, name.incarnation) ||
                       (call->body_len > 1 && gateway_fence_admits(g, call->txn.gateway, name)));
    if (txn && txn->phase == LOCK_ACTIVE && txn->gated)
        return txn_drop_table_locks(task, g, txn, result, err);
    if (txn && txn->kept)
        txn->dropping = true; /* the entry that ends it is on its way */
    else if (txn && txn->phase == LOCK_ACTIVE)
        txn_group_end(g, txn, ERR_QUERY_CANCELED);
    return 0;
}

static int eval_cancel(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    if (txn)
        lock_waits_fail(&g->locks, txn, ERR_DEADLOCK_DETECTED);
    return 0;
}

/* A request its gateway gave up on goes on here while its entry is on its way, with rows of the
 * transaction in its hands: the next one has to come again. Nobody needs what it waits for.
 * One that arrives late may also find the commit spilling them. */
static bool is_serving_another(struct txn_group *g, const struct txn_call *call)
{
    static const uint32_t ops = 1u << TXN_OP_WRITE | 1u << TXN_OP_LOCK | 1u << TXN_OP_CHANGE |
                                1u << TXN_OP_COMMIT | 1u << TXN_OP_PREPARE | 1u << TXN_OP_UNLOCK |
                                1u << TXN_OP_GATE | 1u << TXN_OP_GATE_WAIT | 1u << TXN_OP_DRAIN |
                                1u << TXN_OP_PARK;
    struct lock_txn *txn =
        call->op < 32 && ops >> call->op & 1 ? lock_table_txn(&g->locks, &call->txn) : NULL;
    if (txn && txn->spilling && !txn->claim)
        return true;
    if (!txn || !txn->running || txn->running == call->request)
        return false;
    lock_waits_fail(&g->locks, txn, ERR_QUERY_CANCELED);
    return true;
}

static bool is_kept_out(struct txn_group *g, const struct txn_call *call)
{
    bool locks = call->op == TXN_OP_WRITE || call->op == TXN_OP_LOCK || call->op == TXN_OP_CHANGE ||
                 call->op == TXN_OP_GATE || call->op == TXN_OP_ADOPT ||
                 (call->op == TXN_OP_KEEP && call->body_len);
    if (g->lull && kv_txn_id_equal(&call->txn, &g->counter_writer.txn))
        return false;
    if (g->lull && call->op == TXN_OP_ENROLL)
        return !serial_find(&g->serial, &call->txn);
    return g->lull && locks && !lock_table_txn(&g->locks, &call->txn);
}

static int eval_holds(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    txn_hold_put_all(g->group, &result->body);
    return 0;
}

typedef int handler_fn(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err);

static handler_fn *const handlers[] = {
    [TXN_OP_OPEN] = eval_open,
    [TXN_OP_WRITE] = txn_eval_write,
    [TXN_OP_LOCK] = txn_eval_lock,
    [TXN_OP_BATCH] = txn_eval_combined,
    [TXN_OP_CHANGE] = txn_eval_change,
    [TXN_OP_COMMIT] = txn_eval_commit,
    [TXN_OP_PREPARE] = txn_eval_commit,
    [TXN_OP_PROPOSE] = eval_propose,
    [TXN_OP_BULK] = txn_eval_bulk,
    [TXN_OP_VOID] = txn_eval_void,
    [TXN_OP_BACKFILL] = txn_eval_backfill,
    [TXN_OP_READ_INDEX] = txn_eval_read_index,
    [TXN_OP_CLOCK] = txn_eval_clock,
    [TXN_OP_LOOK] = eval_look,
    [TXN_OP_ABORT] = eval_abort,
    [TXN_OP_CANCEL] = eval_cancel,
    [TXN_OP_UNLOCK] = txn_eval_unlock,
    [TXN_OP_GATE] = txn_eval_table_lock,
    [TXN_OP_GATE_WAIT] = txn_eval_table_lock_wait,
    [TXN_OP_DRAIN] = txn_eval_drain,
    [TXN_OP_KEEP] = txn_eval_keep,
    [TXN_OP_KEPT] = txn_eval_kept,
    [TXN_OP_ADVISORY_HOLDERS] = txn_eval_advisory_holders,
    [TXN_OP_RANGE_STATS] = txn_eval_range_stats,
    [TXN_OP_COUNTER] = txn_eval_counter,
    [TXN_OP_DELEGATE] = txn_eval_delegate,
    [TXN_OP_ENROLL] = eval_enroll,
    [TXN_OP_CERTIFY] = txn_eval_certify,
    [TXN_OP_DEFER] = txn_eval_defer,
    [TXN_OP_PARK] = txn_eval_park,
    [TXN_OP_ADOPT] = txn_eval_adopt,
    [TXN_OP_PARKED] = txn_eval_parked,
    [TXN_OP_HISTORY] = txn_eval_history,
    [TXN_OP_HISTORY_PART] = txn_eval_history,
    [TXN_OP_HOLDS] = eval_holds,
    [TXN_OP_HISTORY_HELD] = txn_eval_history,
    [TXN_OP_HISTORY_MARKED] = txn_eval_history,
    [TXN_OP_HISTORY_WITHOUT] = txn_eval_history,
    [TXN_OP_COPY_READ] = txn_eval_history,
    [TXN_OP_COPY_CONFLICTS] = txn_eval_copy_conflicts,
    [TXN_OP_JOURNAL] = txn_eval_journal,
    [TXN_OP_RANGE] = txn_eval_range,
};

static int dispatch_call(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err)
{
    if (call->op >= sizeof handlers / sizeof *handlers || !handlers[call->op])
        return err_set(err, ERR_PROTOCOL_VIOLATION, "unknown transaction request %u", call->op);
    if (call->op == TXN_OP_LOCK && call->flags & TXN_CALL_KEY_LISTS)
        return txn_eval_key_lists(task, g, call, result, err);
    return handlers[call->op](task, g, call, result, err);
}

int txn_eval(struct task *task, struct txn_group *g, const struct txn_call *call,
             struct txn_result *result, struct err *err)
{
    buf_reset(&result->body);
    result->status = TXN_OK;
    result->retry = KV_RETRY_NONE;
    result->hint = 0;
    result->clock = 0;
    if (call->op == TXN_OP_END) /* It is not repeated, so it also counts without a lease. */
        return txn_eval_end(g, call, err);
    if (!txn_is_serving(g, result))
        return 0;
    /* These have no number: nothing keeps a late write out while they wait. */
    if ((call->op == TXN_OP_COMMIT || call->op == TXN_OP_PREPARE || call->op == TXN_OP_UNLOCK) &&
        txn_claim_await(task, g, &call->txn, UINT32_MAX) && !txn_is_serving(g, result))
        return 0;
    if (txn_reclaim_delays(g, call) || is_serving_another(g, call) || is_kept_out(g, call)) {
        result->status = TXN_BUSY;
        return 0;
    }
    raft_term term = g->term;
    int code = dispatch_call(task, g, call, result, err);
    if (code) {
        assert(!err || err->code == (enum err_code)code);
        result->status = TXN_FAILED;
        buf_reset(&result->body);
    } else if ((call->op == TXN_OP_OPEN || call->op == TXN_OP_LOOK || call->op == TXN_OP_LOCK) &&
               result->status == TXN_OK && txn_group_is_leading(g, term)) {
        txn_is_serving(g,
                       result); /* what was read is only an answer under a lease that still holds */
    }
    if (!result->clock)
        result->clock = hlc_last(g->kv->hlc);
    return code;
}
