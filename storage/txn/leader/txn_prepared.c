/* txn_prepared.c: the Raft leader's side of PREPARE TRANSACTION. It prepares transactions, lists
 * them, and hands their locks to COMMIT PREPARED or ROLLBACK PREPARED. */
#include "storage/txn/leader/txn_prepared.h"

#include "storage/kv_prepared.h"
#include "storage/kv_prepared_read.h"
#include "storage/txn/group/move_history.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_memory.h"

/* Returns the number of prepared transactions whose outcome this Raft group records (as their
 * anchor group). If `out` is not NULL, it appends the ID of each and the opaque note that was
 * stored with it. */
static uint32_t list_prepared(const struct txn_group *g, struct buf *out)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_command c;
    struct txn_item note;
    uint32_t n = 0;
    group_state_seek(g->group, &it, "K", 1, NULL, 0);
    while (group_state_next(&it, &item)) {
        if (!txn_command_decode(item.value, item.value_len, &c) || !txn_parked_item(&c, &note) ||
            !note.data_len)
            continue;
        n++;
        if (!out)
            continue;
        kv_txn_id_put(out, &c.txn);
        buf_put(out, note.data, note.data_len);
    }
    return n;
}

/* Builds the TXN_KEEP log entry that makes the transaction's locks and values durable. Rolled-back
 * values are also removed from memory, because the transaction that later runs COMMIT PREPARED does
 * not know the savepoints. */
static void build_entry(const struct txn_call *call, struct lock_txn *txn, struct buf *out)
{
    uint32_t n = 1;
    txn_command_begin(
        out,
        &(struct txn_command){.kind = TXN_KEEP, .txn = txn->id, .anchor_group = call->anchor_group},
        NULL);
    txn_item_put(out, &(struct txn_item){.op = LOCK_OP_PARKED,
                                         .data = call->body,
                                         .data_len = (uint32_t)call->body_len});
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        struct lock_row *row = h->row;
        /* Weak table locks (ROW EXCLUSIVE or below) are not logged. A new leader restores them
         * together with the row locks. */
        if (row->space->shard == LOCK_SHARD_CHANGES)
            continue;
        while (row->writer == txn && row->value &&
               kv_read_is_void(call->voided, call->n_void, row->value->seq))
            row->value = row->value->older;
        const struct lock_value *value = row->writer == txn ? row->value : NULL;
        txn_item_put(out, &(struct txn_item){.storage = row->space->storage,
                                             .shard = row->space->shard,
                                             .mode = h->mode,
                                             .op = value ? value->op : LOCK_OP_NONE,
                                             .key = row->key,
                                             .key_len = row->key_len,
                                             .data = value ? value->data : NULL,
                                             .data_len = value ? value->len : 0});
        n++;
    }
    txn_command_set_items(out, n);
}

static int check_room(const struct txn_group *g, const struct txn_call *call,
                      const struct lock_txn *txn, size_t bytes, struct err *err)
{
    if (txn->spill && !txn->has_spilled_early)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "PREPARE of a transaction with over %llu kB in one group is not supported",
                       (unsigned long long)g->kv->spill_bytes >> 10);
    if (txn_memory_check_prepare(g, txn, bytes, err))
        return err->code;
    if (!call->body_len || list_prepared(g, NULL) < KV_PREPARED_XACTS_MAX)
        return 0;
    err_set(err, ERR_OUT_OF_MEMORY, "maximum number of prepared transactions reached");
    return err_hint(err, "Commit or roll back some of the %d transactions in pg_prepared_xacts.",
                    KV_PREPARED_XACTS_MAX);
}

int txn_eval_park(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    struct buf entry = {0};
    struct txn_answer answer;
    raft_term term = g->term;
    if (txn_is_kept(g, &call->txn))
        return 0; /* An earlier attempt succeeded, possibly under another leader. */
    if (!txn_has_locks(g, &call->txn, call->lock_epoch, call->incarnation) || txn->dropping)
        return txn_fail_locks_lost(result, err);
    if (txn->parked) {
        result->status = TXN_BUSY; /* The entry of an earlier attempt is still being replicated. */
        return 0;
    }
    txn->park_expiry = txn_call_expiry(call);
    if (hlc_now(g->kv->hlc) > txn->park_expiry) {
        result->status = TXN_BUSY;
        return 0;
    }
    size_t bytes = lock_txn_measure(txn);
    if (check_room(g, call, txn, bytes, err))
        return err->code;
    lock_txn_count_parked(&g->locks, txn, bytes);
    /* From now on, background maintenance does not check whether the node that ran the transaction
     * is alive. */
    txn->parked = txn->kept = true;
    txn->parked_anchor = call->anchor_group;
    replaced_rows_roll_back(txn->replaced, call->voided, call->n_void);
    move_history_record(txn, true, call->voided, call->n_void);
    build_entry(call, txn, &entry);
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    if (result->status != TXN_OK && result->status != TXN_UNSURE && txn_group_is_leading(g, term) &&
        (txn = lock_table_txn(&g->locks, &call->txn))) {
        txn->parked = txn->kept = false;
        lock_txn_count_parked(&g->locks, txn, 0);
    }
    return code;
}

int txn_eval_adopt(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct kv_txn_id id = kv_txn_id_take(&in);
    bool commits = buf_take_u8(&in);
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "request for a prepared transaction is malformed");
    /* If this request is a duplicate, the calling transaction already exists. */
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    if (!txn) {
        txn = lock_table_txn(&g->locks, &id);
        if (!txn_is_kept(g, &id) || (txn && (txn->dropping || !txn->parked)))
            return 0;
        if (!txn) {
            result->status = TXN_BUSY;
            return 0;
        }
        txn_parked_adopt(g, txn, &call->txn);
        txn->discards = !commits;
        txn->started = call->started;
        txn->anchor_group = call->anchor_group;
    }
    result->lock_epoch = g->term;
    result->incarnation = txn->incarnation;
    if (store_level(g->kv->store) >= BACKUP_PREPARED_LEVEL)
        buf_put_u8(&result->body, true);
    return 0;
}

/* Returns a COMMIT PREPARED or ROLLBACK PREPARED transaction that is committing at or below `ts`,
 * or NULL if there is none. Its client may already have been told that it succeeded. */
static struct lock_txn *find_committing_finisher(const struct txn_group *g, hlc_time ts)
{
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->adopted.gateway && txn->phase != LOCK_ACTIVE && txn->prep_ts <= ts)
            return txn;
    }
    return NULL;
}

/* Returns whether the entry of an expired PREPARE TRANSACTION is still being replicated. Its node
 * may no longer report the transaction as running, so the list must have it (R21). */
static bool has_overdue_entry(struct txn_group *g, hlc_time now)
{
    for (size_t i = 0; g->locks.parked_bytes && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->parked && txn->park_expiry < now && !txn_is_kept(g, &txn->id))
            return true;
    }
    return false;
}

/* Answers TXN_PARKED_STATE and TXN_PARKED_ITEMS. */
static void read_prepared(const struct txn_group *g, const struct txn_call *call,
                          struct txn_result *result)
{
    /* Until then, txn_eval_adopt would not tell a finishing transaction about the reader's rows. */
    if (store_level(g->kv->store) < BACKUP_PREPARED_LEVEL) {
        result->status = TXN_BUSY;
        return;
    }

    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    struct txn_command c;
    if (!group_state_get(g->group, key, txn_key_make(key, 'K', &call->txn), &value, &len) ||
        !txn_command_decode(value, len, &c)) {
        buf_put_u8(&result->body, KV_PREPARED_ABSENT);
        return;
    }

    /* A finishing transaction has the locks under its own ID. */
    bool is_waiting = lock_table_txn(&g->locks, &call->txn);
    buf_put_u8(&result->body, is_waiting ? KV_PREPARED_WAITING : KV_PREPARED_FINISHING);
    if (call->body[0] == TXN_PARKED_ITEMS)
        buf_put(&result->body, c.items.at, buf_reader_left(&c.items));
}

int txn_eval_parked(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err)
{
    hlc_time now = hlc_now(g->kv->hlc), outcome_ts;
    struct lock_txn *finisher_txn;
    bool ended = true;
    if (call->body_len && (*call->body == TXN_PARKED_STATE || *call->body == TXN_PARKED_ITEMS)) {
        read_prepared(g, call, result);
        return 0;
    }
    if (call->body_len) {
        buf_put_u8(&result->body,
                   txn_is_kept(g, &call->txn) || lock_table_txn(&g->locks, &call->txn));
        return 0;
    }
    while (ended && (finisher_txn = find_committing_finisher(g, now)))
        if (txn_wait_end(task, g, finisher_txn, call->deadline_ns, &ended, &outcome_ts, err))
            return err->code;
    if (!txn_is_serving(g, result))
        return 0;
    if (has_overdue_entry(g, now))
        result->status = TXN_BUSY;
    else
        list_prepared(g, &result->body);
    return 0;
}
