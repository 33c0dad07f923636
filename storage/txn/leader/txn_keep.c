/* Locks that outlive their leader (kv_session_lock_persist): a session's advisory locks.
 *
 * Ordinary locks are in the leader's memory and end with it; whoever has written under them learns
 * of it at its commit. A session that holds an advisory lock may never write anything, so nobody
 * could tell it. Its locks are entries in the group's log (TXN_KEEP) as long as it has them, and a
 * new leader begins with them. They end by an entry too: when the session gives them back, or when
 * its node is down and their lease has run out (kv_lock_lease.h).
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
                      &(struct txn_command){.kind = TXN_KEEP, .txn = txn->id, .n_items = 1}, NULL);
    txn_item_put(out, &(struct txn_item){.storage = h->row->space->storage,
                                         .shard = h->row->space->shard,
                                         .mode = h->mode,
                                         .op = LOCK_OP_NONE,
                                         .key = h->row->key,
                                         .key_len = h->row->key_len});
}

int txn_eval_keep(struct task *task, struct txn_group *g, const struct txn_call *call,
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
    build_entry(txn, &entry);
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    return code;
}

void txn_eval_kept(struct txn_group *g, const struct txn_call *call, struct txn_result *result)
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
}
