/* kv_leased_keys.h: the keys of reference tables that a transaction has checked without locks
 * (transactions.md, U8). Every COMMIT or Prepare of the transaction must carry their deadline. */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_LEASED_KEYS_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_LEASED_KEYS_H

#include "storage/txn/gateway/kv_txn.h"

/* Returns the earliest deadline of the checks. txn->leased_keys must not be NULL. */
hlc_time kv_leased_keys_deadline(const struct kv_txn *txn);
/* Repeats all checks, and returns whether they have passed. Several fibers may do so at once. */
bool kv_leased_keys_renew(struct task *task, struct kv_txn *txn);

#endif
