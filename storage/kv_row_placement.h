/* kv_row_placement.h: chooses the shard of a row without a key, so that the row adds no group to
 * its transaction's commit (transactions.md, W12). */
#ifndef CAIRN_STORAGE_KV_ROW_PLACEMENT_H
#define CAIRN_STORAGE_KV_ROW_PLACEMENT_H

#include "storage/kv.h"

/* Rows are placed only in tables with at most this many shards. */
enum { KV_PLACED_SHARDS_MAX = 64 };

/* Returns the shard to which the key hashes. */
int kv_row_placement_find(const struct kv_schema *table, const uint8_t *key, uint32_t key_len);
/* `key` is that of a newly drawn row ID. Returns the shard for which the caller should draw another
 * ID, and counts the row there. Returns -1 if the row keeps its ID. */
int kv_row_placement_choose(struct kv_txn *txn, const struct kv_schema *table, const uint8_t *key,
                            uint32_t key_len);

#endif
