/* Locks that outlive their leader (kv_session_lock_persist): a session's advisory locks.
 *
 * Ordinary locks are in the leader's memory and end with it; whoever has written under them learns
 * of it at its commit. A session that holds an advisory lock may never write anything, so nobody
 * could tell it. Its locks are entries in the group's log (TXN_KEEP) as long as it has them, and a
 * new leader begins with them. They end by an entry too: when the session gives them back, or when
 * its node is down and their lease has run out (kv_lock_lease.h).
 *
 * Two more messages exist (kv_advisory.h):
 *
 *     KEEP with the body of a LOCK          -> u8 enum kv_row_result
 *     ADVISORY_HOLDERS table (varint),      -> n x (u32 node, u32 boot epoch, u64 transaction,
 *                      start, end (sized)           u8 is a session lock)
 *
 * The field `session` of a session lock's LOCK and KEEP requests, and of
 * its log entry, is the family that it joins, or 0 (transactions.md, L12).
 */
#include <assert.h>

#include "storage/txn/group/txn_prepared_set.h"
#include "storage/txn/leader/txn_leader.h"

static void build_entry(const struct lock_txn *txn, struct buf *out)
{
    const struct lock_holder *h =
        container_of(list_first(&txn->holders), struct lock_holder, txn_link);
    assert(h->row->writer != txn); /* a lock alone: no value would come back with it */
    txn_command_begin(out,
                      &(struct txn_command){
                          .kind = TXN_KEEP, .txn = txn->id, .session = txn->family, .n_items = 1},
                      NULL);
    txn_item_put(out, &(struct txn_item){.storage = h->row->space->storage,
                                         .shard = h->row->space->shard,
                                         .mode = h->mode,
                                         .op = LOCK_OP_NONE,
                                         .key = h->row->key,
                                         .key_len = h->row->key_len});
}

static int keep_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    struct buf entry = {0};
    struct txn_answer answer;
    if (txn && txn_is_kept(g, &call->txn))
        return 0; /* an earlier try, perhaps under another leader */
    if (!txn_has_locks(g, &call->txn, call->lock_epoch, call->incarnation) || txn->dropping)
        return txn_fail_locks_lost(result, err);
    if (txn->lock_count != 1 || txn->spill)
        return err_set(err, ERR_INTERNAL_ERROR, "a session lock must consist of a single lock");
    txn->kept = true; /* from now on it ends by an entry behind this one */
    txn->heard_ns = 0;
    txn->family = call->session; /* A lock that a new leader has restored lacks it. */
    build_entry(txn, &entry);
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    return code;
}

int txn_eval_keep(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err)
{
    if (!call->body_len)
        return keep_lock(task, g, call, result, err);
    struct txn_call step = *call;
    step.op = TXN_OP_LOCK;
    int code = txn_eval_lock(task, g, &step, result, err);
    if (code || result->status != TXN_OK || result->body.len != 1 ||
        result->body.data[0] != KV_ROW_OK)
        return code;
    step.lock_epoch = result->lock_epoch;
    step.incarnation = result->incarnation;
    return keep_lock(task, g, &step, result, err);
}

static bool has_key_in(struct lock_txn *txn, storage_id storage, struct bytes_view start,
                       struct bytes_view end)
{
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        struct bytes_view key = view_of(h->row->key, h->row->key_len);
        if (h->row->space->storage == storage && view_compare(&key, &start) >= 0 &&
            view_compare(&key, &end) < 0)
            return true;
    }
    return false;
}

static struct bytes_view take_key(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *key = buf_take_sized(in, &len);
    return view_of(in->bad ? (const uint8_t *)"" : key, in->bad ? 0 : (uint32_t)len);
}

int txn_eval_advisory_holders(struct task *task, struct txn_group *g, const struct txn_call *call,
                              struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    storage_id storage = buf_take_varint(&in);
    struct bytes_view start = take_key(&in);
    struct bytes_view end = take_key(&in);
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for advisory locks is malformed");
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        /* A commit that a new leader has inherited is not marked as leased. */
        if (!txn || txn->parked || (!txn->is_leased && !txn->kept && txn->phase == LOCK_ACTIVE))
            continue;
        if (!(txn->is_leased && txn->spill) && !has_key_in(txn, storage, start, end))
            continue;
        kv_txn_id_put(&result->body, &txn->id);
        buf_put_u8(&result->body, txn->kept && !txn->gated);
    }
    return 0;
}

int txn_eval_kept(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct kv_txn_id id = call->txn;
    while (buf_reader_left(&in) >= 8) {
        id.number = buf_take_le64(&in);
        struct lock_txn *txn = lock_table_txn(&g->locks, &id);
        bool held = txn && (txn->kept || txn->is_leased) && !txn->dropping;
        if (held)
            txn->heard_ns = env_mono_ns(g->kv->env);
        else if (g->grace != GRACE_OVER) /* The lock may yet be restored (failover.md). */
            result->status = TXN_BUSY;
        buf_put_u8(&result->body, held);
    }
    return 0;
}
