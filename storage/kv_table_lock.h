/* kv_table_lock.h: acquires strong locks on many tables at once. */
#ifndef CAIRN_STORAGE_KV_TABLE_LOCK_H
#define CAIRN_STORAGE_KV_TABLE_LOCK_H

#include "storage/kv.h"

/* Acts as kv_table_lock_acquire with KV_WAIT for each of the tables, but needs only one request and
 * one log entry in each Raft group. `mode` must be SHARE UPDATE EXCLUSIVE or stronger. A log entry
 * lists all table locks that the transaction holds in the group, so locking n tables one by one
 * would write n * n / 2 items. */
int kv_table_locks_acquire(struct task *task, struct kv_txn *txn,
                           const struct kv_schema *const *schemas, uint32_t n_schemas, uint8_t mode,
                           struct err *err) MUST_CHECK;

#endif
