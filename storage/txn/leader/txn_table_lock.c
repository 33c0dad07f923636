/* Table locks at a group's leader (transactions.md, S5 to S7, S11, S16).
 *
 * A strong lock first gets its place on the storage's row of the lock table, where it queues behind
 * who holds another or has written (lock_table.h), and keeps who comes later out. Then it is
 * written to the group's log: from there on it stands whoever leads. All that a transaction has
 * here are one record with a number, which its commit names (txn_command.h). Memory follows the
 * log: a lock goes from the table when the entry that opens it is applied.
 */
#include <assert.h>

#include "storage/txn/leader/txn_leader.h"

static bool is_gate(const struct lock_holder *h)
{
    return h->row->space->shard == LOCK_SHARD_CHANGES && !h->row->key_len &&
           h->mode >= KV_SHARE_UPDATE_EXCLUSIVE && h->mode <= KV_ACCESS_EXCLUSIVE &&
           !(h->row->writer == h->txn && h->row->value && h->row->value->op == LOCK_OP_CREATE);
}

/* Statements since..to gave theirs back. */
static bool is_given_back(const struct lock_holder *h, uint32_t since, uint32_t to)
{
    return h->seq >= since && h->seq <= to;
}

static bool has_gates_since(const struct lock_txn *txn, uint32_t since, uint32_t to)
{
    if (txn->table_lock_seq < since)
        return false;
    list_each(struct lock_holder, h, &txn->holders,
              txn_link) if (is_gate(h) && is_given_back(h, since, to)) return true;
    return false;
}

static bool is_recorded(const struct txn_group *g, const struct kv_txn_id *id, uint64_t storage,
                        uint8_t mode)
{
    struct txn_command kept;
    struct txn_item item;
    if (!txn_state_gates(g->group, id, &kept))
        return false;
    for (uint32_t i = 0; i < kept.n_items && txn_item_take(&kept.items, &item); i++)
        if (item.storage == storage && lock_tables_include(item.mode, mode))
            return true;
    return false;
}

/* The record as it is to be: all that the transaction has but what since..to gave back. */
static int record_gates(struct task *task, struct txn_group *g, struct lock_txn *txn,
                        uint32_t since, uint32_t to, struct txn_result *result, struct err *err)
{
    struct buf entry = {0};
    struct txn_answer answer;
    struct kv_txn_id id = txn->id;
    uint32_t n = 0;
    txn_command_begin(&entry,
                      &(struct txn_command){.kind = TXN_KEEP,
                                            .flags = TXN_GATES | TXN_FREES,
                                            .txn = txn->id,
                                            .session = txn->started,
                                            .ts = txn_state_gates(g->group, &txn->id, NULL)},
                      NULL);
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        uint8_t seq[4];
        if (!is_gate(h) || is_given_back(h, since, to))
            continue;
        store_le32(seq, h->seq);
        txn_item_put(&entry, &(struct txn_item){.storage = h->row->space->storage,
                                                .shard = LOCK_SHARD_CHANGES,
                                                .mode = h->mode,
                                                .data = seq,
                                                .data_len = sizeof seq});
        n++;
    }
    txn_command_set_items(&entry, n);
    assert(txn->phase == LOCK_ACTIVE && !txn->dropping);
    txn->kept = txn->gated = true; /* from now on it ends by an entry behind this one */
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    if (code || result->status != TXN_OK)
        return code;
    assert(answer.verdict != TXN_DONE || !n == !txn_state_gates(g->group, &id, NULL) ||
           !lock_table_txn(&g->locks, &id) || g->kv->faults); /* but for who ended meanwhile */
    if (answer.verdict == TXN_STALE)
        result->status = TXN_BUSY; /* an earlier one was on its way */
    else if (answer.verdict != TXN_DONE)
        return txn_fail_locks_lost(result, err);
    return 0;
}

static void answer_number(const struct txn_group *g, const struct kv_txn_id *id,
                          struct txn_result *result)
{
    if (result->status == TXN_OK)
        buf_put_le64(&result->body, txn_state_gates(g->group, id, NULL));
}

/* Nobody who still uses the storage in a conflicting mode was passed over. */
static bool stands_alone(const struct txn_group *g, const struct lock_txn *owner, uint64_t storage,
                         uint8_t mode)
{
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        for (uint32_t u = 0; txn && txn != owner && !txn->settling && u < txn->n_uses; u++)
            if (txn->uses[u].storage == storage && lock_tables_conflict(txn->uses[u].mode, mode))
                return false;
    }
    return true;
}

static bool is_written_by_others(const struct txn_group *g, const struct lock_txn *owner,
                                 uint64_t storage, uint16_t shard)
{
    const struct lock_row *row = lock_table_seek(&g->locks, storage, shard, "", 0);
    for (; row; row = lock_row_next(row))
        if (row->writer && row->writer != owner && !row->writer->settling &&
            !row->writer->spill) /* its last value may be void */
            return true;
    return false;
}

struct writers_search {
    const struct txn_group *g;
    const struct lock_txn *owner;
    bool found;
};

static void look_at_rows(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct writers_search *search = arg;
    search->found |= is_written_by_others(search->g, search->owner, storage, shard);
}

/* The rows themselves, whatever was noted of their writers. */
static bool has_no_writers(const struct txn_group *g, const struct lock_txn *owner,
                           uint64_t storage)
{
    struct writers_search search = {.g = g, .owner = owner};
    group_tablet_each(g->group, storage, look_at_rows, &search);
    return !search.found;
}

/* Waits for the place in the lock table. *txn NULL: result says why. */
static int take_place(struct task *task, struct txn_group *g, const struct txn_call *call,
                      uint64_t storage, uint8_t mode, uint8_t wait, struct lock_txn **txn,
                      struct txn_result *result, struct err *err)
{
    struct lock_row *row;
    struct lock_txn *asker = txn_find_or_add(g, call, result, err);
    *txn = NULL;
    if (!asker)
        return ERR_SERIALIZATION_FAILURE;
    /* The gateway hears of no incarnation: what is in the log outlives it. */
    if (!call->incarnation)
        result->lock_epoch = result->incarnation = 0;
    if (!(g->kv->faults & TXN_FAULT_WRITERS_PASSED))
        lock_uses_show(&g->locks, storage);
    bool granted = lock_acquire(&g->locks, asker, storage, LOCK_SHARD_CHANGES, "", 0, mode, &row);
    if (!granted) {
        int code = txn_wait_lock(task, g, call, asker, row, mode, wait, &granted, result, err);
        if (code || !granted)
            return code;
    }
    *txn = lock_table_txn(&g->locks, &call->txn);
    return 0;
}

int txn_eval_gate(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint64_t storage = buf_take_varint(&in);
    uint8_t mode = buf_take_u8(&in), wait = buf_take_u8(&in);
    uint64_t known = buf_take_le64(&in);
    struct lock_txn *txn;
    if (in.bad || mode < KV_SHARE_UPDATE_EXCLUSIVE || mode > KV_ACCESS_EXCLUSIVE)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a table lock is malformed");
    bool several = buf_reader_left(&in) > 0;
    int code = take_place(task, g, call, storage, mode, wait, &txn, result, err);
    uint64_t incarnation = txn ? txn->incarnation : 0;
    while (!code && txn && buf_reader_left(&in)) {
        storage = buf_take_varint(&in);
        if (in.bad)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a table lock is malformed");
        code = take_place(task, g, call, storage, mode, wait, &txn, result, err);
        assert(!txn || txn->incarnation == incarnation); /* A wait fails if the locks are lost. */
    }
    if (code || !txn)
        return code;
    if (txn->dropping) /* since it began to wait */
        return txn_fail_locks_lost(result, err);
    assert(stands_alone(g, txn, storage, mode) || g->kv->faults);
    assert(mode < KV_SHARE || has_no_writers(g, txn, storage) || g->kv->faults); /* S6 */
    if (!several && is_recorded(g, &txn->id, storage, mode))
        code = 0;
    else if (known && known != txn_state_gates(g->group, &txn->id, NULL))
        code = txn_fail_locks_lost(result, err); /* the new one must not stand for them (S16) */
    else
        code = record_gates(task, g, txn, 1, 0, result, err);
    assert(code || result->status != TXN_OK || is_recorded(g, &call->txn, storage, mode) ||
           !lock_table_txn(&g->locks, &call->txn) || g->kv->faults); /* S7 */
    if (!code)
        answer_number(g, &call->txn, result);
    if (!code && several && result->status == TXN_OK)
        buf_put_u8(&result->body, 1);
    return code;
}

/* For who holds nothing meanwhile: until each storage lets the mode pass. */
int txn_eval_gate_wait(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    int code = 0;
    while (!code && result->status == TXN_OK && buf_reader_left(&in)) {
        uint64_t storage = buf_take_varint(&in);
        uint8_t mode = buf_take_u8(&in);
        struct lock_txn *txn = NULL;
        if (in.bad || mode < KV_ACCESS_SHARE || mode > KV_ACCESS_EXCLUSIVE)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a table lock is malformed");
        if (!lock_table_find(&g->locks, storage, LOCK_SHARD_CHANGES, "", 0))
            continue;
        code = take_place(task, g, call, storage, mode, KV_WAIT, &txn, result, err);
        if (!code && txn)
            lock_release_since(&g->locks, txn, call->seq, call->seq);
    }
    return code;
}

/* Whoever changed the table may have been told so while the entry that changes the tablets is still
 * on its way: until then writers pass under the old version. */
static int wait_for_change(struct task *task, struct txn_group *g, const struct txn_call *call,
                           uint64_t table, struct txn_result *result, struct err *err)
{
    const struct lock_row *row;
    bool ended = true;
    int code = 0;
    while (!code && ended && (row = lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0)) &&
           row->writer && row->writer->phase != LOCK_ACTIVE) {
        hlc_time ts;
        code = txn_wait_end(task, g, row->writer, call->deadline_ns, &ended, &ts, err);
    }
    if (!code && !ended)
        txn_result_elsewhere(g, result);
    return code;
}

/* A row of its own, held by those who are waited for, gives this wait what every other has. */
int txn_eval_drain(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint64_t table = buf_take_varint(&in);
    uint32_t version = buf_take_le32(&in);
    struct lock_row *row;
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for writers' end is malformed");
    int code = wait_for_change(task, g, call, table, result, err);
    if (code || result->status != TXN_OK)
        return code;
    struct lock_txn *txn = txn_find_or_add(g, call, result, err);
    if (!txn)
        return ERR_SERIALIZATION_FAILURE;
    if (!call->incarnation)
        result->lock_epoch = result->incarnation = 0;
    lock_uses_gather(&g->locks, table, version, &call->txn, sizeof call->txn);
    bool granted = lock_acquire(&g->locks, txn, table, LOCK_SHARD_CHANGES, &call->txn,
                                sizeof call->txn, KV_SHARE, &row);
    if (!granted)
        code = txn_wait_lock(task, g, call, txn, row, KV_SHARE, KV_WAIT, &granted, result, err);
    if (granted)
        lock_release_since(&g->locks, lock_table_txn(&g->locks, &call->txn), call->seq, call->seq);
    return code;
}

/* The request has no number, and a copy of it may come late. What the transaction has written since
 * would be taken for rolled back. */
static bool has_gone_on(const struct lock_txn *txn, const struct txn_call *call)
{
    return txn->seq > call->seq || txn->phase != LOCK_ACTIVE || txn->spilling || txn->parked;
}

int txn_eval_unlock(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint32_t since = buf_take_le32(&in);
    uint64_t known = buf_reader_left(&in) ? buf_take_le64(&in) : 0;
    if (!txn || has_gone_on(txn, call) || txn->dropping || in.bad ||
        (call->incarnation && txn->incarnation != call->incarnation) ||
        (known && known != txn_state_gates(g->group, &call->txn, NULL)))
        return 0; /* COMMIT will hear of it */
    int code = 0;
    txn->seq = call->seq; /* no request from before is served any more */
    if (txn_state_gates(g->group, &call->txn, NULL) && has_gates_since(txn, since, call->seq))
        code = record_gates(task, g, txn, since, call->seq, result, err);
    txn = lock_table_txn(&g->locks, &call->txn);
    if (code || result->status != TXN_OK || !txn || has_gone_on(txn, call))
        return code;
    lock_release_since(&g->locks, txn, since, call->seq);
    answer_number(g, &call->txn, result);
    if (call->flags & TXN_CALL_ASKS_REMOVED)
        buf_put_u8(&result->body, txn->lasting_seq < since);
    return 0;
}

/* Its other locks go with them, when the entry is applied. */
int txn_drop_gates(struct task *task, struct txn_group *g, struct lock_txn *txn,
                   struct txn_result *result, struct err *err)
{
    struct buf entry = {0};
    struct txn_answer answer;
    assert(txn->gated && txn->phase == LOCK_ACTIVE); /* prepared ones wait for the outcome (S20) */
    txn->dropping = true;
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_FINISH, .n_items = 1}, NULL);
    txn_finish_put(&entry, &(struct txn_finish){.what = TXN_DROP_KEPT, .txn = txn->id});
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    return code;
}
