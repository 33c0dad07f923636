/* The leader's part of a commit: checks, the choice of the timestamp, the entry. */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/move_history.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/leader/txn_eval_ledger.h"
#include "storage/txn/leader/txn_leader.h"

struct committing {
    struct txn_group *g;
    const struct txn_call *call;
    bool prepare;
    struct txn_command head;
    uint64_t gates; /* the number the transaction's table locks here should have */
    hlc_time deadline;
    struct buf_reader change_set;
    uint32_t ledger_scope; /* Of the change set. */
    const uint8_t *groups; /* The participants in the request, as 32-bit numbers. */
};

static int decode_body(struct committing *c, struct err *err)
{
    struct buf_reader in = buf_reader_of(c->call->body, c->call->body_len);
    uint32_t flags = buf_take_le32(&in);
    c->head.flags = (uint16_t)flags;
    (void)buf_take_le32(&in); /* TXN_RESERVED */
    c->head.epoch = buf_take_le32(&in);
    c->head.n_groups = buf_take_le16(&in);
    if (c->head.n_groups > TXN_GROUPS_MAX)
        in.bad = true;
    c->groups = buf_take(&in, c->head.n_groups * sizeof(uint32_t));
    if (c->head.flags & TXN_GATES)
        c->gates = buf_take_le64(&in);
    c->deadline = flags & TXN_COMMIT_HAS_DEADLINE ? buf_take_le64(&in) : HLC_MAX;
    c->change_set = in;
    if (c->head.flags & TXN_CHANGE_SET) {
        struct txn_change_set set = {0};
        in.bad |= !txn_change_set_decode(in.at, buf_reader_left(&in), &set);
        c->ledger_scope = txn_change_set_ledger(&set);
    }
    c->head.kind = c->prepare ? TXN_PREPARE : TXN_COMMIT;
    c->head.txn = c->call->txn;
    c->head.session = c->call->session;
    c->head.anchor_group = c->call->anchor_group;
    return in.bad ? err_set(err, ERR_PROTOCOL_VIOLATION, "commit request is malformed") : 0;
}

/* What the state store already says about this commit: a repeat is answered from the first. */
static bool find_answer(struct committing *c, struct txn_answer *answer)
{
    struct txn_command prepared;
    txn_answer_init(answer);
    if (txn_state_outcome(c->g->group, &c->head.txn, c->head.session, answer))
        return !(c->g->kv->faults & TXN_FAULT_OUTCOME_UNCHECKED);
    if (c->prepare && txn_state_prepared(c->g->group, &c->head.txn, &prepared) &&
        prepared.epoch >= c->head.epoch) {
        answer->verdict = prepared.epoch == c->head.epoch ? TXN_PREPARED : TXN_NEWER;
        answer->epoch = prepared.epoch;
        answer->ts = prepared.ts;
        return true;
    }
    return false;
}

/* An index that is altered was filled beside its writers, and is ready for new snapshots from then
 * on. */
static uint8_t how_made(const struct committing *c, uint64_t storage,
                        const struct lock_value *value)
{
    bool made = value && (value->op == LOCK_OP_CREATE ||
                          (value->op == LOCK_OP_ALTER &&
                           kv_schema_encoded_home(value->data, value->len) != storage));
    /* A copy with row versions has recorded its own age (resharding.md, T8). */
    if (!made || txn_copy_is_filling(c->g->group, storage))
        return TXN_MADE_UNNOTED;
    return (uint8_t)(TXN_MADE + value->creation);
}

static bool needs_gate(uint8_t op)
{
    return op == LOCK_OP_ALTER || op == LOCK_OP_DROP;
}

/* Returns the number of items. */
static uint32_t put_holder(struct committing *c, const struct lock_holder *h, bool changes,
                           struct buf *out)
{
    const struct lock_row *row = h->row;
    bool change = row->space->shard == LOCK_SHARD_CHANGES;
    assert(changes || change || !h->txn->spill || h->spilled); /* B2: else it would be lost */
    if (change != changes || (!changes && h->txn->spill) || (change && h->mode != LOCK_CHANGE))
        return 0;
    const struct lock_value *value = NULL;
    uint16_t n_void = c->g->kv->faults & TXN_FAULT_VOID_KEPT ? 0 : c->call->n_void;
    if (row->writer == h->txn)
        value = lock_value_seen(row, UINT32_MAX, c->call->voided, n_void);
    /* No other transaction changes the table meanwhile (S16). */
    assert(!change || !value || !needs_gate(value->op) ||
           txn_find_strong_lock(c->g, h->txn, kv_schema_encoded_home(value->data, value->len)));
    if (!value && (change || !c->prepare))
        return 0; /* a lock alone needs no log once everything is decided */
    struct txn_item item = {.storage = row->space->storage,
                            .shard = row->space->shard,
                            .mode = change ? how_made(c, row->space->storage, value) : h->mode,
                            .op = value ? value->op : LOCK_OP_NONE,
                            .key = row->key,
                            .key_len = row->key_len,
                            .data = value ? value->data : NULL,
                            .data_len = value ? value->len : 0};
    /* Bulk rows made the tablets, maybe in an older form. They are altered first, because a CREATE
 * changes no tablet in a group other than the root (ranges.md, N16). */
    bool twice = item.op == LOCK_OP_CREATE && txn_state_bulk(c->g->group, item.storage, NULL);
    if (twice) {
        item.op = LOCK_OP_ALTER;
        txn_item_put(out, &item);
        item.op = LOCK_OP_CREATE;
    }
    txn_item_put(out, &item);
    return twice ? 2 : 1;
}

/* Storage changes first: rows may need their tablets. Before them a big transaction's side tablet,
 * which has all its rows, and before all the number of its table locks. */
static void build_entry(struct committing *c, const struct lock_txn *txn, struct buf *out)
{
    uint32_t n = 0;
    c->head.stamp = hlc_now(c->g->kv->hlc);
    uint32_t groups[c->head.n_groups + 1];
    for (uint32_t i = 0; i < c->head.n_groups; i++)
        groups[i] = load_le32(c->groups + i * sizeof *groups);

    enum { SHORT_ENTRY_BYTES = 512 };
    buf_reserve(out, SHORT_ENTRY_BYTES);
    txn_command_begin(out, &c->head, groups);
    if (c->head.flags & TXN_GATES) {
        uint8_t number[8];
        store_le64(number, c->gates);
        txn_item_put(out, &(struct txn_item){
                              .op = LOCK_OP_GATES, .data = number, .data_len = sizeof number});
        n++;
    }
    if (txn->adopted.gateway) {
        uint8_t key[TXN_KEY_MAX];
        uint32_t len = (uint32_t)txn_key_make(key, 'K', &txn->adopted);
        txn_item_put(out, &(struct txn_item){.op = LOCK_OP_PARKED, .data = key, .data_len = len});
        n++;
    }
    if (txn->spill_batches) {
        txn_spill_item_put(out, txn->spill, txn->spill_batches, c->call->voided,
                           c->g->kv->faults & TXN_FAULT_VOID_KEPT ? 0 : c->call->n_void);
        n++;
    }
    for (int changes = 1; changes >= 0 && !txn->discards; changes--)
        list_each(struct lock_holder, h, &txn->holders, txn_link) n +=
            put_holder(c, h, changes, out);
    if (c->head.flags & TXN_CHANGE_SET) {
        struct txn_item item = {.storage = (uint64_t)OPTIMIZATION(journal_segment_bytes),
                                .op = LOCK_OP_CHANGE_SET,
                                .data = c->change_set.at,
                                .data_len = (uint32_t)buf_reader_left(&c->change_set)};
        txn_item_put(out, &item);
        n++;
    }
    txn_command_set_items(out, n);
}

/* The lock table's transaction if its locks still stand. Of table locks the log says so. */
static struct lock_txn *find_locks(const struct committing *c)
{
    struct lock_txn *txn = lock_table_txn(&c->g->locks, &c->call->txn);
    if (c->g->kv->faults & TXN_FAULT_LOCKS_UNCHECKED)
        return txn ? txn : lock_table_txn_add(&c->g->locks, &c->call->txn);
    if (txn && !c->call->incarnation && c->gates)
        return txn;
    return txn_is_named(c->g, txn, c->call->lock_epoch, c->call->incarnation) ? txn : NULL;
}

/* Its clock passes the floor by itself within max_clock_offset. A point further ahead is left from
 * a clock that was wrong; then ours takes it over. */
int txn_wait_for_floor(struct task *task, struct txn_group *g, struct err *err)
{
    uint64_t wait_us = 2 * store_max_clock_offset_us(g->kv->store);
    mono_ns limit = env_mono_ns(g->kv->env) + wait_us * 1000;
    for (;;) {
        uint64_t floor_us = hlc_micros(g->read_floor);
        uint64_t now_us = hlc_wall_us(g->kv->hlc);
        if (now_us > floor_us || hlc_last(g->kv->hlc) > g->read_floor)
            return 0;
        if (env_mono_ns(g->kv->env) >= limit) {
            hlc_merge_trusted(g->kv->hlc, g->read_floor);
            return 0;
        }
        uint64_t left_us = floor_us - now_us + 1;
        int code = task_sleep(task, (left_us < 20000 ? left_us : 20000) * 1000, err);
        if (code)
            return code;
    }
}

static bool has_closed_ledger(const struct committing *c)
{
    if (!(c->head.flags & TXN_CHANGE_SET))
        return false;
    struct txn_ledger ledger = txn_ledger_get_own(c->g->group, c->ledger_scope);
    return !txn_ledger_is_open(&ledger);
}

static int propose_entry(struct task *task, struct committing *c, struct lock_txn *txn,
                         struct txn_result *result, struct txn_answer *answer, struct err *err)
{
    struct txn_group *g = c->g;
    struct buf entry = {0};
    raft_term term = g->term;
    assert(txn->phase != LOCK_PUBLISHED && !txn->settling && !txn->spilling);
    if (has_closed_ledger(c)) { /* J14. No wait may separate this from the timestamp. */
        result->status = TXN_BUSY;
        return 0;
    }
    bool was_prepared =
        txn->phase == LOCK_PREPARED; /* re-staged: the first prepare goes on standing */
    replaced_rows_roll_back(txn->replaced, c->call->voided, c->call->n_void);
    move_history_record(txn, c->prepare && !txn->adopted.gateway, c->call->voided, c->call->n_void);
    build_entry(c, txn, &entry);
    hlc_time ts = txn_group_choose_ts(g);
    if (ts > txn_call_expiry(c->call) || ts > c->deadline) {
        buf_done(&entry);
        result->status = ts > c->deadline ? TXN_REFUSED : TXN_BUSY;
        return 0;
    }
    assert(!was_prepared || c->prepare); /* several groups are never one again */
    txn_command_set_ts(&entry, ts);
    txn->one_group = !c->prepare;
    txn->has_change_set = c->head.flags & TXN_CHANGE_SET;
    if (!(g->kv->faults & TXN_FAULT_PUBLISH_LATE))
        lock_txn_publish(&g->locks, txn, ts, c->head.epoch);
    int code = txn_group_propose(task, g, &entry, &result->status, answer, err);
    buf_done(&entry);
    bool nothing_done =
        code || result->status == TXN_ELSEWHERE || result->status == TXN_BUSY ||
        (result->status == TXN_OK && (answer->verdict == TXN_NEWER || answer->verdict == TXN_NONE));
    if (nothing_done && txn_group_is_leading(g, term) &&
        (txn = lock_table_txn(&g->locks, &c->call->txn))) {
        if (was_prepared)
            lock_txn_prepared(&g->locks, txn);
        else
            lock_txn_unpublish(&g->locks, txn);
    }
    return code;
}

int txn_eval_commit(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err)
{
    struct committing c = {.g = g, .call = call, .prepare = call->op == TXN_OP_PREPARE};
    struct txn_answer answer;
    raft_term term = g->term;
    int code = decode_body(&c, err);
    if (!code && has_closed_ledger(&c))
        code = txn_eval_ledger_open(task, g, c.ledger_scope, call->deadline_ns, err);
    if (!code && g->read_floor)
        code = txn_wait_for_floor(task, g, err);
    if (!code)
        code = read_leases_revoke_written(task, g, &call->txn, err);
    if (code)
        return code;
    if (!txn_group_is_leading(g, term)) {
        txn_result_elsewhere(g, result);
        return 0;
    }
    if (find_answer(&c, &answer)) {
        txn_answer_put(&result->body, &answer);
        return 0;
    }
    struct lock_txn *txn = find_locks(&c);
    if (!txn) {
        result->status = TXN_REFUSED;
        return 0;
    }
    /* The first try is on its way, and its answer will stand in the state store. Or a write that
     * was given up has come during the wait for the floor. A COMMIT has a request number only if
     * it ends a combined request, which is then the one that is running (W6). */
    if (txn->phase == LOCK_PUBLISHED || txn->spilling || txn->running != call->request) {
        result->status = TXN_BUSY;
        return 0;
    }
    if (txn->spill && txn->phase == LOCK_ACTIVE) {
        code = txn_spill(task, g, call, result, err);
        if (code || result->status != TXN_OK)
            return code;
        if (!(txn = find_locks(&c))) {
            result->status = TXN_REFUSED;
            return 0;
        }
    }
    uint64_t incarnation = txn->incarnation;
    code = propose_entry(task, &c, txn, result, &answer, err);
    if (result->status == TXN_OK && !code) {
        /* A late duplicate of the first request may have made a new entry since the commit. Its
         * incarnation is unknown to the gateway, so it can never commit (L3). */
        txn = lock_table_txn(&g->locks, &call->txn);
        bool has_locks = txn && txn->incarnation == incarnation && txn->phase == LOCK_ACTIVE;
        assert(answer.verdict != TXN_COMMITTED || !has_locks); /* L7 */
        txn_answer_put(&result->body, &answer);
    }
    return code;
}
