/* sst_prefetch.h: loads the blocks that a batch of lookups needs into the cache, concurrently.
 *
 * A reader starts a prefetch only after one of its own reads has waited for the disk, so data in
 * the block cache or in the operating system's cache costs nothing extra. The prefetch runs the
 * next lookups in rounds, and discards their results. A lookup that misses a block only asks the
 * operating system to read it ahead, and is repeated in the next round. The disk thus serves all
 * reads of a round at once, and most of them need no worker thread.
 *
 * Invariants:
 * 1. A prefetch changes no result. It reports no error, because the reader meets the same error
 *    when it needs the block.
 * 2. A prefetch reads each block at most once.
 * 3. One prefetch loads about a sixteenth of the cache at most, and all running ones an eighth.
 */
#ifndef CAIRN_STORAGE_SST_SST_PREFETCH_H
#define CAIRN_STORAGE_SST_SST_PREFETCH_H

#include "storage/sst/sst_file.h"

enum { SST_PREFETCH_ITEMS_MAX = 128 };

/* Reads what one item needs, passing `reads` to each call. It may run several times for an item. */
typedef int sst_prefetch_fn(struct task *task, void *arg, uint32_t item, struct sst_reads *reads,
                            struct err *err);

/* Returns whether a read calls for a prefetch. `resumed` is task->resumed from before the read. */
bool sst_prefetch_is_due(const struct task *task, mono_ns resumed);
/* Prefetches the first of `count` items, and returns how many of them need no further attempt. That
 * is at least one unless `count` is 0. The bytes are counted in `reads` unless it is NULL. */
uint32_t sst_prefetch_run(struct task *task, struct sst_store *store, uint32_t count,
                          sst_prefetch_fn *fetch, void *arg, struct sst_reads *reads);
/* Returns 0 if the extent was requested in an earlier round and may be read now. Otherwise it
 * requests the extent if the budget allows, and fails to end the lookup. */
int sst_prefetch_admit(struct task *task, struct sst_prefetch *p, struct sst_file *f,
                       struct sst_extent extent, struct err *err) MUST_CHECK;

#endif
