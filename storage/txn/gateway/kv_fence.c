/* kv_fence.c: refuses commits while the cluster is not a primary. */
#include "storage/kv_fence.h"

#include "storage/txn/gateway/kv_txn.h"

void kv_fence_set(struct kv *kv, bool is_up)
{
    atomic_store(&kv->is_fenced, is_up);
}

void kv_txn_pass_fence(struct kv_txn *txn)
{
    txn->commit.passes_fence = true;
}

int kv_fence_refuse(struct err *err)
{
    err_set(err, ERR_READ_ONLY_SQL_TRANSACTION, "cannot commit a write during recovery");
    err_detail(err, "This cluster is a standby or has been demoted.");
    return err_hint(err, "Connect to the primary cluster.");
}

struct search {
    struct kv_core *core;
    bool is_found;
};

static void find_commit(struct task *task, void *arg)
{
    struct search *search = arg;
    list_each(struct kv_txn, txn, &search->core->active, link)
    {
        search->is_found |=
            (txn->commit.has_begun || txn->commit.is_preparing) && !txn->commit.passes_fence;
    }
}

int kv_fence_drain(struct task *task, struct kv *kv, hlc_time *last_ts, struct err *err)
{
    for (uint32_t i = 0; i < kv->n_cores;) {
        struct search search = {.core = kv->cores[i]};
        core_call(task, search.core->core, TASK_TXN, find_commit, &search);
        if (!search.is_found)
            i++;
        else if (task_sleep(task, 5 * TXN_MS, err))
            return err->code;
    }
    *last_ts = hlc_now(kv->hlc);
    return 0;
}
