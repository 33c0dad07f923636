/* kv_own_rows.h: tells which rows a transaction has written itself. */
#ifndef CAIRN_STORAGE_KV_OWN_ROWS_H
#define CAIRN_STORAGE_KV_OWN_ROWS_H

#include "storage/kv.h"

/* Sets are_own[i] to whether the version of the row keys[i] that `read` sees was written by `txn`.
 * The rows must exist for `read`. Fails as a scan does. */
int kv_own_rows_find(struct task *task, struct kv_txn *txn, const struct kv_read *read,
                     const struct kv_schema *schema, const struct bytes_view *keys, uint32_t count,
                     bool *are_own, struct err *err) MUST_CHECK;

#endif
