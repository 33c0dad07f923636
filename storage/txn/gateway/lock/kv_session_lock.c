/* kv_session_lock.c: persists and checks session-level locks, which survive a change of Raft
 * leader. This code runs on the session's node. The leader's side is in leader/txn_keep.c. */
#include <assert.h>
#include <stdlib.h>

#include "storage/kv_lock_lease.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_txn.h"

int kv_session_lock_persist(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct txn_result result = {0};
    int code = 0;
    assert(!txn->locks.kept && !txn->commit.has_begun);
    txn->locks.kept = true;
    /* The transaction will not read again, so it need not hold back garbage collection. */
    txn->reads.oldest_ts = 0;
    for (uint32_t i = 0; i < txn->n_parts && !code; i++) {
        struct txn_call call;
        kv_txn_call_init(txn, &txn->parts[i], TXN_OP_KEEP, txn->parts[i].group, &call);
        /* The leader answers a duplicate from the replicated state. */
        code = kv_send_until_known(task, txn->kv, &call, &result, err);
        lock_log_close(&txn->parts[i]);
    }
    buf_done(&result.body);
    return code;
}

/* A transaction's locks in one group. */
struct renewal {
    uint32_t group, index;
    uint64_t number;
};

static int compare_renewals(const void *a, const void *b)
{
    const struct renewal *x = a, *y = b;
    if (x->group != y->group)
        return x->group < y->group ? -1 : 1;
    return (x->index > y->index) - (x->index < y->index);
}

/* Renews `count` locks of one group, and clears held[] for those that are lost. */
static int renew_in_group(struct task *task, struct kv *kv, struct txn_call call,
                          const struct renewal *renewals, size_t count, bool *held, struct err *err)
{
    struct txn_result result = {0};
    struct buf numbers = {0};
    for (size_t i = 0; i < count; i++)
        buf_put_le64(&numbers, renewals[i].number);
    call.group = renewals->group;
    call.body = numbers.data;
    call.body_len = numbers.len;
    int code = txn_send(task, kv, &call, true, &result, err);
    if (!code && result.body.len != count)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "response about session locks is malformed");
    for (size_t i = 0; i < count && !code; i++)
        held[renewals[i].index] &= result.body.data[i] != 0;
    buf_done(&numbers);
    buf_done(&result.body);
    return code;
}

int kv_session_locks_check(struct task *task, struct kv_txn *const *txns, uint32_t n, bool *held,
                           struct err *err)
{
    struct buf list = {0};
    if (!n)
        return 0;
    /* The transactions may end during the first request, so everything is copied beforehand. */
    for (uint32_t i = 0; i < n; i++) {
        held[i] = true;
        for (const struct kv_part *p = txns[i]->parts; p < txns[i]->parts + txns[i]->n_parts; p++)
            if (txns[i]->locks.kept || p->has_advisory_lock)
                buf_put(&list, &(struct renewal){p->group, i, txns[i]->id.number},
                        sizeof(struct renewal));
    }
    struct kv *kv = txns[0]->kv;
    /* The deadline is short, because an answer counts only from the start of this call. */
    struct txn_call call = {.op = TXN_OP_KEPT,
                            .class_ = TASK_TXN,
                            .txn = txns[0]->id,
                            .deadline_ns =
                                env_mono_ns(task->env) + (KV_LOCK_FRESH_US * UINT64_C(1000))};
    struct renewal *renewals = (void *)list.data;
    size_t count = list.len / sizeof *renewals;
    int code = 0;
    if (count)
        qsort(renewals, count, sizeof *renewals, compare_renewals);
    for (size_t first = 0, end = 0; first < count && !code; first = end) {
        while (end < count && renewals[end].group == renewals[first].group)
            end++;
        code = renew_in_group(task, kv, call, renewals + first, end - first, held, err);
    }
    buf_done(&list);
    return code;
}
