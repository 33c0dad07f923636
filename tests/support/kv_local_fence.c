/* The in-memory store belongs to a primary, so it has no fence. */
#include <assert.h>

#include "storage/kv_fence.h"

void kv_fence_set(struct kv *kv, bool is_up)
{
    assert(!is_up);
}

void kv_txn_pass_fence(struct kv_txn *txn)
{
}

int kv_fence_drain(struct task *task, struct kv *kv, hlc_time *last_ts, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "the in-memory store cannot be demoted");
}
