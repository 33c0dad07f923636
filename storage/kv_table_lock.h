/* kv_table_lock.h: locks and drops many tables at once, and drops an index under a weaker lock. */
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

/* Acts as kv_storage_drop for physical tables that are not temporary, with combined requests. */
int kv_storages_drop(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                     uint32_t count, struct err *err) MUST_CHECK;

/* Drops an index's physical table under SHARE UPDATE EXCLUSIVE instead of ACCESS EXCLUSIVE. No
 * transaction may have written it or be able to (transactions.md, S29). */
int kv_storage_drop_unused(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                           struct err *err) MUST_CHECK;

#endif
