/* kv_session_lock.c: persists and checks session-level locks, which survive a change of Raft
 * leader. This code runs on the session's node. The leader's side is in leader/txn_keep.c. */
#include <assert.h>

#include "storage/kv_lock_lease.h"
#include "storage/txn/gateway/kv_txn.h"

int kv_session_lock_persist(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct txn_result result = {0};
    int code = 0;
    assert(!txn->kept && !txn->committing);
    txn->kept = true;
    /* The transaction will not read again, so it need not hold back garbage collection. */
    txn->oldest_ts = 0;
    for (uint32_t i = 0; i < txn->n_parts && !code; i++) {
        struct txn_call call;
        kv_txn_call_init(txn, &txn->parts[i], TXN_OP_KEEP, txn->parts[i].group, &call);
        do {
            code = txn_send(task, txn->kv, &call, true, &result, err);
            /* Retrying is safe, because the leader answers a duplicate from the replicated state.
             */
        } while (!code && result.status == TXN_UNSURE);
        lock_log_close(&txn->parts[i]);
    }
    buf_done(&result.body);
    return code;
}

int kv_session_locks_check(struct task *task, struct kv_txn *const *txns, uint32_t n, bool *held,
                           struct err *err)
{
    struct txn_result result = {0};
    struct buf numbers = {0};
    if (!n)
        return 0;
    for (uint32_t i = 0; i < n; i++)
        buf_put_le64(&numbers, txns[i]->id.number);
    /* The deadline is short, because an answer counts only from the start of this call. */
    struct txn_call call = {.op = TXN_OP_KEPT,
                            .class_ = TASK_TXN,
                            .group = txns[0]->kept ? txns[0]->parts[0].group : PLACE_SYSTEM_GROUP,
                            .txn = txns[0]->id,
                            .deadline_ns =
                                env_mono_ns(task->env) + (KV_LOCK_FRESH_US * UINT64_C(1000))};
    call.body = numbers.data;
    call.body_len = numbers.len;
    int code = txn_send(task, txns[0]->kv, &call, true, &result, err);
    if (!code && result.body.len != n)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "response about session locks is malformed");
    for (uint32_t i = 0; i < n && !code; i++)
        held[i] = result.body.data[i];
    buf_done(&numbers);
    buf_done(&result.body);
    return code;
}
