/* kv_change_set.h: the change set of a running transaction (journal.md, J2 and J3). */
#ifndef CAIRN_STORAGE_TXN_KV_CHANGE_SET_H
#define CAIRN_STORAGE_TXN_KV_CHANGE_SET_H

#include "storage/txn/gateway/kv_txn.h"

/* Chooses the group that will file the change set, if there is one. A tail above `tail_max` bytes
 * is stored as a chunk. */
int kv_change_set_seal(struct task *task, struct kv_txn *txn, size_t tail_max,
                       struct err *err) MUST_CHECK;
/* Returns the group that files the change set, or 0 if there is none. It is the anchor group for a
 * change set that was not sealed. */
uint32_t kv_change_set_group(const struct kv_txn *txn);
void kv_change_set_encode(const struct kv_txn *txn, struct buf *out);
/* Gives the encoded change set of a prepared transaction to the transaction that commits it. */
int kv_change_set_adopt(struct kv_txn *txn, uint32_t group, const struct bytes_view *encoded,
                        struct err *err) MUST_CHECK;
void kv_change_set_roll_back(struct kv_txn *txn, uint32_t savepoint);
void kv_change_set_done(struct kv_txn *txn);

#endif
