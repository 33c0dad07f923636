/* kv_held_rows.h: the gateway's memory of rows that exist and that the transaction has locked
 * (transactions.md, U3). A foreign key check of such a row needs no request.
 *
 * Only the most recent rows with short keys are remembered. Forgetting a row is always correct.
 */
#ifndef CAIRN_STORAGE_TXN_KV_HELD_ROWS_H
#define CAIRN_STORAGE_TXN_KV_HELD_ROWS_H

#include "storage/txn/group/kv_core.h"

/* Records that the row exists and is locked at least FOR KEY SHARE. */
void kv_held_rows_add(struct kv_txn *txn, storage_id storage, const struct bytes_view *key);
bool kv_held_rows_contain(const struct kv_txn *txn, storage_id storage,
                          const struct bytes_view *key);
/* Must be called after every write. `results` is NULL if the write failed. */
void kv_held_rows_note_write(struct kv_txn *txn, const struct kv_write *write,
                             const uint8_t *results);
/* Must be called when writes are rolled back or locks are released, and when the transaction has
 * written rows without kv_held_rows_note_write. */
void kv_held_rows_clear(struct kv_txn *txn);

#endif
