/* kv_unflushed.h: estimates for the planner how much of a table is not yet in SST files. Such rows
 * cost more to scan, because they are read one by one, whereas files are read a block at a time. */
#ifndef CAIRN_STORAGE_KV_UNFLUSHED_H
#define CAIRN_STORAGE_KV_UNFLUSHED_H

#include "storage/kv.h"

/* Estimates how many of the rows and bytes that kv_size_est reports are still in memtables. The
 * estimate is based on this node's replicas and is at most a few seconds old. */
void kv_unflushed_est(struct kv *kv, const struct kv_schema *schema, uint64_t *rows,
                      uint64_t *bytes);

/* Estimates which share of the row versions in this node's replicas was replaced or deleted. */
float kv_outdated_share_est(struct kv *kv, const struct kv_schema *schema);

/* Estimates how many uncommitted rows, and their bytes, the transaction has added to the table or
 * index. kv_size_est does not include them. Both results are 0 if only a few rows were added or
 * `txn` is NULL. */
void kv_uncommitted_est(const struct kv_txn *txn, const struct kv_schema *schema, uint64_t *rows,
                        uint64_t *bytes);

#endif
