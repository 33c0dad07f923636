/* kv_retry.h: tells a transaction about an error that its latest operation did not raise, so that
 * kv_txn_retry describes that error. Every scan and write resets what kv_txn_retry returns. */
#ifndef CAIRN_STORAGE_KV_RETRY_H
#define CAIRN_STORAGE_KV_RETRY_H

#include "storage/kv.h"

/* The detail of the error that comes with KV_RETRY_GATE. Workers and fragments pass on only the
 * error, so this text is part of the protocol between nodes. */
#define KV_TABLE_LOCKED_DETAIL "Another transaction holds a conflicting lock on the table."

/* Reports an error of a parallel worker or of a fragment on another node, or the node's loss. */
void kv_txn_note_error(struct kv_txn *txn, const struct err *err);
/* Restores an earlier result of kv_txn_retry, when the error that it describes is raised. */
void kv_txn_restore_retry(struct kv_txn *txn, enum kv_retry retry);

#endif
