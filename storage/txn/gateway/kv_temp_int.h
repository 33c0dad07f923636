/* kv_temp_int.h: where the files of this folder turn off for a temporary storage
 * (storage/kv_temp.h). */
#ifndef CAIRN_STORAGE_TXN_KV_TEMP_INT_H
#define CAIRN_STORAGE_TXN_KV_TEMP_INT_H

#include "storage/kv_temp.h"

/* only_live: as kv_write_unchanged. */
int kv_temp_write(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                  bool only_live, uint8_t *results, struct err *err) MUST_CHECK;
int kv_temp_lock(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
                 uint8_t *results, struct err *err) MUST_CHECK;
int kv_temp_alter(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                  struct err *err) MUST_CHECK;
void kv_temp_drop(struct kv_txn *txn, storage_id id);
/* Answers kv_bulk_built_index_since for temporary tables. */
bool kv_temp_built_index_since(const struct kv_txn *txn, uint32_t read_seq);

void kv_temp_roll_back(struct kv_txn *txn, uint32_t savepoint);
void kv_temp_end(struct kv_txn *txn, bool committed);

#endif
