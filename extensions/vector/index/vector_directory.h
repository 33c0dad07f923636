/* vector_directory.h: the partitions of a vector index at one snapshot, and a node's cache of them.
 *
 * A directory is immutable and counted, and all cores share it. The version in the index's header
 * identifies it, so a cached directory costs one point read. After a change, only the new centroids
 * are read.
 *
 * A search reads all unranked partitions, and chooses among the others by their centroids. Together
 * they have an entry for each indexed row of the snapshot, including the transaction's own rows. A
 * transaction that has written the table can also meet outdated entries (vector-indexes.md, Q9).
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_DIRECTORY_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_DIRECTORY_H

#include "extensions/vector/index/vector_layout.h"

/* The active partitions come first, then the retired ones that are ranked, and then the unranked
 * ones. The overflow partition is the last. Without active partitions, the initial partition is the
 * first and takes new entries. */
struct vector_directory {
    struct ann_space space;
    uint64_t version;
    uint32_t active_count, ranked_count, count;
    uint32_t next_number;
    uint32_t row_count; /* The number of rows in which the directory is stored. */
    const struct vector_partition *partitions;
    const float *centroids;
};

static inline const float *vector_directory_centroid(const struct vector_directory *directory,
                                                     uint32_t position)
{
    return directory->centroids + (size_t)position * directory->space.width;
}

/* Sets *out to a reference to the directory at `read`. That pointer is passed to kv_scan_open, so
 * the snapshot may still be deferred. */
int vector_directory_get(const struct vector_index *index, const struct kv_read *read,
                         struct vector_directory **out, struct err *err) MUST_CHECK;
/* Returns a reference to the newest cached directory, which may be outdated, or NULL. */
struct vector_directory *vector_directory_peek(const struct vector_index *index);
/* `directory` may be NULL. */
void vector_directory_unref(struct vector_directory *directory);
/* Returns the newest snapshot that is known to have this directory. */
hlc_time vector_directory_seen_at(struct vector_directory *directory);
/* Returns the position of a partition, or VECTOR_NO_PARTITION. */
uint32_t vector_directory_find(struct vector_directory *directory, uint32_t number);
/* Returns the position of the partition to which a point belongs. `scratch` has space.width bytes.
 * The call reports its work to compute_tick. */
uint32_t vector_directory_route(struct vector_directory *directory, const float *point,
                                void *scratch);

/* A core uses the cache in its slot CORE_LOCAL_EXECUTOR, which may be NULL. */
struct vector_cache *vector_cache_create(struct mem_pool *pool);
void vector_cache_destroy(struct vector_cache *cache);
/* Drops the directories that have not been used for some minutes. */
void vector_cache_expire(struct vector_cache *cache, uint64_t now_ns);

#endif
