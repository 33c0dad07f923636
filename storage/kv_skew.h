/* kv_skew.h: chooses the hash that spreads an index evenly over its shards (resharding.md, H6).
 *
 * The caller passes all rows or entries through kv_skew_thin, in any order, and adds the keys of
 * those that remain. The sample gets sparser as it grows, and each key is weighted accordingly.
 */
#ifndef CAIRN_STORAGE_KV_SKEW_H
#define CAIRN_STORAGE_KV_SKEW_H

#include "storage/kv.h"

struct kv_skew;

/* Starts to measure the keys of `index` for `shard_count` shards. A hash may cover up to
 * `parts_max` key parts. */
struct kv_skew *kv_skew_create(const struct kv_schema *index, uint16_t shard_count,
                               uint16_t parts_max, struct arena *arena);
/* Narrows the selection of the batch to the sampled rows, which may be none. */
void kv_skew_thin(struct kv_skew *skew, struct batch *rows);
/* Counts the key of a row of the batch that was thinned last. */
void kv_skew_add(struct kv_skew *skew, const struct bytes_view *key);
/* Sets the hash of `index` to the shortest one that spreads the keys evenly. It changes nothing if
 * there were too few keys to tell. */
void kv_skew_choose(const struct kv_skew *skew, struct kv_schema *index);

/* Returns whether the reported tablet sizes are so uneven that the index needs another hash. */
bool kv_skew_is_excessive(uint64_t largest_rows, uint64_t rows, uint16_t shard_count);
/* Estimates the rows of the fullest tablet, as kv_size_est does for all of them (kv_size.c). */
uint64_t kv_largest_tablet_est(struct kv *kv, const struct kv_schema *schema);
/* Appends the ID of the physical table, as le64, for each tablet of at least `bytes_min` bytes. */
void kv_list_large_tablets(struct kv *kv, uint64_t bytes_min, struct buf *storages);

#endif
