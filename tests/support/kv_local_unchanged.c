/* The in-memory store does not support kv_write_unchanged. Callers must lock rows first, as in a
 * cluster whose upgrade is not finalized. */
#include "storage/kv.h"

bool kv_may_write_unchanged(const struct kv_txn *txn, const struct kv_read *read)
{
    return false;
}

int kv_write_unchanged(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                       uint8_t *results, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "kv_may_write_unchanged was not asked");
}
