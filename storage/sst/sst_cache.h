/* sst_cache.h: the node's block cache: immutable, counted, parsed blocks.
 *
 * The one structure that all cores share under locks (16 shards). Bounded by bytes; pinned entries
 * may exceed the bound. Scan-resistant: new blocks pass through a small queue (a tenth of the
 * space) and reach the main queue only when asked for again; a block evicted from the small queue
 * is remembered by its hash for a while and goes to the main queue at once when it returns
 * (S3-FIFO, Yang et al., SOSP '23).
 *
 * A shard that is not changing admits threads as readers. An admitted thread looks up blocks under
 * a lock of its own, so cached reads take no lock that the cores share. A thread that changes a
 * shard first ends all admissions and waits for the lookups in progress. The `shared_reads` switch
 * controls admission.
 *
 * An entry belongs to the cache until it is evicted and to everyone who pinned it; the last to let
 * go frees it with its own `destroy`.
 */
#ifndef CAIRN_STORAGE_SST_SST_CACHE_H
#define CAIRN_STORAGE_SST_SST_CACHE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct sst_cache;

/* First member of what is cached. */
struct sst_cached {
    _Atomic uint32_t refs;
    uint8_t queue;        /* 0 none, 1 small, 2 main */
    _Atomic uint8_t hits; /* 0..3 since it was queued */
    bool is_charged;      /* The memory budget counts size_bytes. */
    uint64_t file; /* unique per open file object */
    uint64_t offset;
    size_t size_bytes;
    uint64_t omitted;        /* A bit set of the parts of the block that were not loaded. */
    uint64_t in_pages;       /* A bit set of the parts whose values must be read from pages. */
    struct sst_cached *next; /* hash chain */
    struct list_node link;   /* its queue, newest last */
    struct list_node of_file;
    void (*destroy)(struct sst_cached *cached);
};

struct sst_cache_stats {
    uint64_t bytes, entries, hits, misses, evictions;
    uint64_t shard_lock_lookups; /* The hits and misses that took a shard's lock. */
};

struct sst_cache *sst_cache_create(uint64_t bytes_max);
void sst_cache_destroy(struct sst_cache *cache); /* nothing may be pinned */
/* Limits the cache to a percentage of the size that it was created with. */
void sst_cache_resize(struct sst_cache *cache, uint32_t percent);
/* Pinned, or NULL. */
struct sst_cached *sst_cache_get(struct sst_cache *cache, uint64_t file, uint64_t offset);
/* Takes over one reference's worth and pins it for the caller (refs 2 afterwards); when another
 * thread was faster, frees `take` and returns that one's. file, offset, size_bytes and destroy
 * are set. An entry that omits a part that `take` has is replaced. */
struct sst_cached *sst_cache_put(struct sst_cache *cache, struct sst_cached *take);
/* Acts as sst_cache_put for a small entry that serves many blocks, such as a part of a filter. The
 * entry starts as if it had been used often, so that the blocks of cold lookups leave before it. */
struct sst_cached *sst_cache_put_favored(struct sst_cache *cache, struct sst_cached *take);
/* Removes an entry that the caller has pinned, unless it has left the cache already. */
void sst_cache_remove(struct sst_cache *cache, struct sst_cached *cached);
/* Charges an entry that only the caller can see to the node's memory budget, as sst_cache_put does.
 * The charge ends with the last reference, even if the entry has left the cache before. Its size
 * must not change anymore. */
void sst_cached_charge(struct sst_cached *cached);
void sst_cached_ref(struct sst_cached *cached);
void sst_cached_unref(struct sst_cached *cached); /* NULL is fine */
/* Forgets the blocks of a file that is gone; costs what they are, however full the cache is. */
void sst_cache_drop_file(struct sst_cache *cache, uint64_t file);
void sst_cache_stats_get(struct sst_cache *cache, struct sst_cache_stats *out);

#endif
