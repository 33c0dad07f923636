/* kv_temp_int.h: the functions that a transaction calls, instead of sending a request to a Raft
 * leader, when the target is a temporary table (storage/kv_temp.h). */
#ifndef CAIRN_STORAGE_TXN_KV_TEMP_INT_H
#define CAIRN_STORAGE_TXN_KV_TEMP_INT_H

#include "storage/kv_temp.h"

/* Implements kv_write for a temporary table, or kv_write_unchanged if `only_live` is set. */
int kv_temp_write(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                  bool only_live, uint8_t *results, struct err *err) MUST_CHECK;
/* Implements kv_lock for a temporary table. It takes no locks and only checks that the rows exist.
 */
int kv_temp_lock(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
                 uint8_t *results, struct err *err) MUST_CHECK;
int kv_temp_alter(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                  struct err *err) MUST_CHECK;
void kv_temp_drop(struct kv_txn *txn, storage_id id);
/* Implements kv_bulk_built_index_since for temporary tables. */
bool kv_temp_built_index_since(const struct kv_txn *txn, uint32_t read_seq);

/* Undoes the changes to temporary tables since `savepoint`, or all of them if it is 0. */
void kv_temp_roll_back(struct kv_txn *txn, uint32_t savepoint);
/* Commits or rolls back the transaction's changes to temporary tables. */
void kv_temp_end(struct kv_txn *txn, bool committed);
/* Implements kv_own_rows_find. */
int kv_temp_find_own(struct task *task, struct kv_txn *txn, storage_id id, uint32_t read_seq,
                     const struct bytes_view *keys, uint32_t count, bool *are_own,
                     struct err *err) MUST_CHECK;

#endif
