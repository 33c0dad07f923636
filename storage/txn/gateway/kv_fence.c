/* kv_fence.c: refuses commits while the cluster is not a primary. */
#include "storage/kv_fence.h"

#include "storage/txn/gateway/kv_txn.h"

void kv_fence_set(struct kv *kv, bool is_up)
{
    if (!is_up)
        kv_fence_set_replaced(kv, false);
    atomic_store(&kv->is_fenced, is_up);
}

void kv_fence_set_lease(struct kv *kv, uint64_t until_ns)
{
    atomic_store(&kv->write_lease_ns, until_ns);
}

void kv_fence_set_replaced(struct kv *kv, bool is_replaced)
{
    atomic_store(&kv->is_replaced, is_replaced);
}

void kv_fence_suspend(struct kv *kv, uint64_t until_ns)
{
    atomic_store(&kv->suspended_until_ns, until_ns);
}

void kv_fence_end_waits(struct kv *kv)
{
    atomic_store(&kv->has_ended_lease_waits, true);
}

void kv_txn_pass_fence(struct kv_txn *txn)
{
    txn->commit.passes_fence = true;
}

static bool is_refusing(const struct kv *kv)
{
    return atomic_load(&kv->is_fenced) || atomic_load(&kv->is_replaced);
}

/* Returns whether the node needs no lease, or has one and has reached the time `from_ns`. */
static bool has_lease(const struct kv *kv, uint64_t from_ns)
{
    uint64_t until_ns = atomic_load(&kv->write_lease_ns);
    if (until_ns == KV_LEASE_NOT_NEEDED)
        return true;
    uint64_t now_ns = env_boot_ns(kv->env);
    return from_ns <= now_ns && now_ns < until_ns;
}

/* Sleeps briefly, or fails if no lease can be expected. */
static int await_lease(struct task *task, const struct kv *kv, struct err *err)
{
    if (atomic_load(&kv->has_ended_lease_waits) && !is_refusing(kv))
        return err_set(err, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    if (!is_refusing(kv))
        return task_sleep(task, 10 * TXN_MS, err);

    err_set(err, ERR_READ_ONLY_SQL_TRANSACTION, "cannot commit a write during recovery");
    err_detail(err, "This cluster is a standby or has been demoted.");
    return err_hint(err, "Connect to the primary cluster.");
}

bool kv_fence_is_open(const struct kv_txn *txn)
{
    const struct kv *kv = txn->kv;
    return txn->commit.passes_fence ||
           (!is_refusing(kv) && has_lease(kv, atomic_load(&kv->suspended_until_ns)));
}

int kv_fence_admit(struct task *task, const struct kv_txn *txn, struct err *err)
{
    while (!kv_fence_is_open(txn))
        if (await_lease(task, txn->kv, err))
            return err->code;
    return 0;
}

int kv_fence_confirm(struct task *task, const struct kv *kv, struct err *err)
{
    while (!has_lease(kv, 0)) {
        if (!await_lease(task, kv, err))
            continue;
        err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
                "could not determine whether the primary cluster has the transaction");
        return err_detail(err, "This cluster has it, but a standby may have been promoted.");
    }
    return 0;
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
