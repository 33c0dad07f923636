/* kv_groups.h: sends one request of a transaction to several Raft groups in parallel. */
#ifndef CAIRN_STORAGE_TXN_KV_GROUPS_H
#define CAIRN_STORAGE_TXN_KV_GROUPS_H

#include "storage/txn/gateway/kv_txn.h"

/* Acts as kv_txn_request for each of the distinct groups, and discards the responses. The first
 * request that fails cancels the others. */
int kv_groups_request(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                      uint8_t op, const struct buf *body, struct err *err) MUST_CHECK;
/* Releases the locks that the transaction has taken in these groups from the sequence number
 * `since` on. It must have written nothing since, and must use a new number afterwards. */
void kv_groups_unlock(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                      uint32_t since);

#endif
