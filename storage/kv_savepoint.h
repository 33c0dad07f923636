/* kv_savepoint.h: what a session needs to know to undo or repeat statements. */
#ifndef CAIRN_STORAGE_KV_SAVEPOINT_H
#define CAIRN_STORAGE_KV_SAVEPOINT_H

#include "storage/kv.h"

/* Returns the transaction's current sequence number (like a command ID in PostgreSQL), with which a
 * write made now would be tagged. */
uint32_t kv_txn_seq(const struct kv_txn *txn);
/* Returns whether kv_rollback_to has undone the statement or savepoint with this sequence number.
 * The rolled-back ranges in a struct kv_read cannot answer this, because they omit ranges whose
 * writes have all been removed. */
bool kv_is_rolled_back(const struct kv_txn *txn, uint32_t seq);
/* Returns the result of the latest kv_savepoint, or 0. */
uint32_t kv_last_savepoint(const struct kv_txn *txn);
/* Returns whether the transaction has ever waited for a lock for a tenth of a second or longer. */
bool kv_txn_has_waited(const struct kv_txn *txn);

#endif
