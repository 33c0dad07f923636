/* txn_eval_key_lists.c: serves a lock request that has keys of several physical tables
 * (transactions.md, U1). */
#include "storage/txn/leader/txn_leader.h"

int txn_eval_key_lists(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct txn_call list = *call;
    raft_term term = g->term;
    while (buf_reader_left(&in)) {
        list.body = buf_take_sized(&in, &list.body_len);
        if (in.bad)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "lock request is malformed");
        int code = txn_eval_lock(task, g, &list, result, err);
        if (code || result->status != TXN_OK)
            return code;
        if (!txn_group_is_leading(g, term)) {
            txn_result_elsewhere(g, result);
            return 0;
        }
        /* The next list must fail if the locks of this one were lost in the meantime (L3). */
        list.lock_epoch = result->lock_epoch;
        list.incarnation = result->incarnation;
    }
    return 0;
}
