/* kv_table_lock.h: locks, changes and drops many tables with few requests, and drops an index under
 * a weaker lock. */
#ifndef CAIRN_STORAGE_KV_TABLE_LOCK_H
#define CAIRN_STORAGE_KV_TABLE_LOCK_H

#include "storage/kv.h"

/* Acts as kv_table_lock_acquire for each of the tables, but needs only one request and at most one
 * log entry in each Raft group. After a failure, the caller must roll back to a savepoint to
 * release the locks that were granted. */
int kv_table_locks_acquire(struct task *task, struct kv_txn *txn,
                           const struct kv_schema *const *schemas, uint32_t n_schemas, uint8_t mode,
                           uint8_t wait, struct err *err) MUST_CHECK;

/* Returns a lost group among those that a strong lock on the table needs, or 0. */
uint32_t kv_table_find_lost_group(struct kv *kv, const struct kv_schema *schema);
/* Waits for the table's lost groups as any request does, and fails with system_error (58000) if one
 * stays lost. A transaction that blocks the users of some table fails at once instead. */
int kv_table_await_groups(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                          struct err *err) MUST_CHECK;

/* The changes that a transaction may leave to its next request (transactions.md, S34). */
enum kv_buffering {
    KV_BUFFERS_NOTHING,
    KV_BUFFERS_CHANGES,   /* These are kv_storage_alter, kv_storage_drop and kv_write_covered. */
    KV_BUFFERS_CREATIONS, /* It includes kv_storage_create, so no bulk load may follow. */
};

/* Sets what the transaction buffers, and returns the previous value. */
enum kv_buffering kv_buffer_changes(struct kv_txn *txn, enum kv_buffering buffering);
/* Sends the buffered changes, if there are any, and fails as they would have failed. */
int kv_send_changes(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Acts as kv_write for a KV_PUT or KV_DELETE that cannot conflict, because another lock of the
 * transaction covers its rows. The rows must be in one tablet. */
int kv_write_covered(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                     struct err *err) MUST_CHECK;

/* Acts as kv_storage_drop for physical tables that are not temporary, with combined requests. */
int kv_storages_drop(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                     uint32_t count, struct err *err) MUST_CHECK;

/* Drops an index's physical table under SHARE UPDATE EXCLUSIVE instead of ACCESS EXCLUSIVE. No
 * transaction may have written it or be able to (transactions.md, S29). */
int kv_storage_drop_unused(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                           struct err *err) MUST_CHECK;

#endif
