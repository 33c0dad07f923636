/* The in-memory store does not support kv_lock_keys. Callers must scan and then lock, as in a
 * cluster whose upgrade is not finalized. */
#include "storage/kv_key_lock.h"

bool kv_may_lock_keys(const struct kv_txn *txn, const struct kv_schema *schema)
{
    return false;
}

int kv_lock_keys(struct task *task, struct kv_txn *txn, const struct kv_read *read, uint8_t mode,
                 const struct kv_key_list *lists, uint32_t n_lists, struct arena *arena,
                 struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "kv_may_lock_keys was not asked");
}
