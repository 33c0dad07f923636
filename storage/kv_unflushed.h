/* kv_unflushed.h: how much of a storage is still in memtables, for the planner: such rows are read
 * one by one, those of files a block at a time. */
#ifndef CAIRN_STORAGE_KV_UNFLUSHED_H
#define CAIRN_STORAGE_KV_UNFLUSHED_H

#include "storage/kv.h"

/* Part of what kv_size_est says, by the replicas of this node; some seconds old at most. */
void kv_unflushed_est(struct kv *kv, const struct kv_schema *schema, uint64_t *rows,
                      uint64_t *bytes);

/* Estimates how many rows, and their bytes, the transaction has added to the table or index.
 * kv_size_est does not include them. Both are 0 for a few rows, and if `txn` is NULL. */
void kv_uncommitted_est(const struct kv_txn *txn, const struct kv_schema *schema, uint64_t *rows,
                        uint64_t *bytes);

#endif
