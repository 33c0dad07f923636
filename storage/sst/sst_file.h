/* sst_file.h: reading ssts: open files, the index, blocks through the cache, points, long values.
 *
 * struct sst_store is a node's: the block cache and the table of open descriptors. struct sst_file
 * is one file, counted; nothing of it is read before it is touched (footer, properties, index and
 * filter come on demand, the last two through the cache). Any core or job may use them.
 *
 * Every block read from disk is verified: checksum with uid, offset and generation, and for data
 * blocks everything enc_open checks. A damaged block is XX001 with file and offset, and counted.
 */
#ifndef CAIRN_STORAGE_SST_SST_FILE_H
#define CAIRN_STORAGE_SST_SST_FILE_H

#include "base/runtime/env.h"
#include "storage/sst/enc_test.h"
#include "storage/sst/sst_block.h"
#include "storage/sst/sst_builder.h"

struct sst_store;
struct sst_file;

struct sst_store *sst_store_create(uint64_t cache_bytes_max, uint32_t open_files_max);
/* Every file must have been let go. Closes descriptors. */
void sst_store_destroy(struct task *task, struct sst_store *store);
/* Closes all cached descriptors, so that none refers to a file that has been replaced on the disk.
 * A descriptor that is in use is closed when its read ends. */
void sst_store_close_descriptors(struct task *task, struct sst_store *store);

struct sst_cache *sst_store_cache(struct sst_store *store);
/* Returns a new number for sst_cached.file. */
uint64_t sst_store_next_id(struct sst_store *store);

struct sst_store_stats {
    struct sst_cache_stats cache;
    uint64_t open_files, corrupt_blocks, bytes_read;
};
void sst_store_stats_get(struct sst_store *store, struct sst_store_stats *out);

/* path is copied. size_bytes, uid and generation as the manifest has them: a file that says
 * otherwise is damaged. One reference, the caller's. Reads nothing. */
struct sst_file *sst_file_create(struct sst_store *store, const char *path, uint64_t size_bytes,
                                 uint64_t uid, uint32_t generation);
/* Before anything is read: blocks and index say that every row has this timestamp. For files with
 * one version of each key. `original` is the same file without a stamp, and must outlive `f`.
 * Corruption that is found through either is known to both. */
void sst_file_stamp(struct sst_file *f, struct sst_file *original, hlc_time ts);
/* The last one closes the descriptor (posted as a job to env) and, when the file is marked so,
 * unlinks it. */
void sst_file_unref(struct sst_file *f, struct env *env);
/* Remove it from disk once nobody holds it. */
void sst_file_mark_obsolete(struct sst_file *f);
/* Something of it was found damaged or missing; sst_file_verify has not found all well since. */
bool sst_file_is_damaged(const struct sst_file *f);
/* The offset of the block that was found first. */
uint64_t sst_file_damaged_at(const struct sst_file *f);
const char *sst_file_path(const struct sst_file *f);

/* Raw bytes, for a stream. */
int sst_file_pread(struct task *task, struct sst_file *f, void *out, size_t len, uint64_t at,
                   size_t *got, struct err *err) MUST_CHECK;
/* Verifies every block of the file and its properties (an incoming file, the scrubber). *info:
 * keys in the arena. */
int sst_file_verify(struct task *task, struct sst_file *f, struct arena *arena,
                    struct sst_info *info, struct err *err) MUST_CHECK;

/* Counters of whoever reads; NULL where nobody counts. */
struct sst_reads {
    uint64_t blocks, blocks_from_disk, bytes_from_disk;
    uint64_t waits; /* The reads after which a prefetch is due (sst_prefetch.h). */
    struct sst_prefetch *prefetch; /* If not NULL, each read needs its admission. */
};

/* ---- index ---- */

struct sst_index {
    struct sst_cached cached;
    uint32_t n_blocks;
    /* For a part (sst_index.h): its number, and the number of its first block within the file. */
    uint32_t part, first_block;
    bool has_next_part;
    hlc_time stamp; /* sst_file_stamp; 0: none */
    const uint8_t *body;
    uint8_t *data;
};
struct sst_index_entry {
    uint64_t offset;
    uint32_t size, rows, flags;
    hlc_time min_ts, max_ts;
    const uint8_t *first_key, *last_key;
    uint32_t first_len, last_len;
};
/* Pinned: sst_cached_unref(&index->cached). */
int sst_file_index(struct task *task, struct sst_file *f, struct sst_reads *reads,
                   struct sst_index **out, struct err *err) MUST_CHECK;
struct sst_index_entry sst_index_get(const struct sst_index *index, uint32_t i);
/* First block whose last key is >= key; n_blocks when none. */
uint32_t sst_index_seek(const struct sst_index *index, const void *key, size_t len);
/* The same, but within a version chain it returns the block with the version that is visible at
 * `ts`, or the chain's last block if there is no such version. */
uint32_t sst_index_seek_version(const struct sst_index *index, const void *key, size_t len,
                                hlc_time ts);

/* ---- zone maps ---- */

struct sst_zones {
    struct sst_cached cached;
    uint32_t n_cols, n_blocks;
    const uint8_t *body;
    uint8_t *data;
};
int sst_file_zones(struct task *task, struct sst_file *f, struct sst_reads *reads,
                   struct sst_zones **out, struct err *err) MUST_CHECK;
/* Bounds of a column in a block. False: the file has no such column. Bytes live in the zones
 * block. *has: bounds are set. */
bool sst_zones_get(const struct sst_zones *zones, uint32_t column_id, uint32_t block,
                   uint32_t *nulls, bool *has, struct datum *min, struct datum *max);

/* ---- blocks ---- */

/* Pinned: sst_cached_unref(&block->cached). The block has at least the `wanted` columns. Those
 * among them that are not in `whole` may have to be read with sst_file_value. */
int sst_file_block(struct task *task, struct sst_file *f, const struct sst_index_entry *entry,
                   sst_columns wanted, sst_columns whole, struct sst_reads *reads,
                   struct sst_block **out, struct err *err) MUST_CHECK;
/* The same with all columns, without leaving traces in the cache: compaction. */
int sst_file_block_uncached(struct task *task, struct sst_file *f,
                            const struct sst_index_entry *entry, struct sst_block **out,
                            struct err *err) MUST_CHECK;
/* False: certainly no such key. Answers true when the filter cannot be had without waiting and
 * `task` is NULL. */
int sst_file_may_have(struct task *task, struct sst_file *f, uint64_t hash, struct sst_reads *reads,
                      bool *may, struct err *err) MUST_CHECK;
/* From the cache alone: *known false when something would have to be read. For checks that must
 * not wait. */
struct sst_cached *sst_file_cached(struct sst_file *f, uint64_t offset);

struct sst_found {
    struct sst_block *block; /* pinned when not NULL */
    uint32_t row;
};
/* Searches the keys that follow `earlier` in its pinned block. Returns true if that gives the
 * result of sst_file_get, and false if the file must be searched. */
bool sst_file_get_after(struct sst_found earlier, const void *key, size_t len, hlc_time ts,
                        struct sst_reads *reads, struct sst_found *out);
/* Newest version <= ts of the key in this file: block NULL when there is none. hash:
 * sst_bloom_hash of the key. */
int sst_file_get(struct task *task, struct sst_file *f, const void *key, size_t len, uint64_t hash,
                 hlc_time ts, sst_columns wanted, struct sst_reads *reads, struct sst_found *out,
                 struct err *err) MUST_CHECK;
/* The same from cached blocks alone. False: something would have to be read. */
bool sst_file_get_now(struct sst_file *f, const void *key, size_t len, uint64_t hash, hlc_time ts,
                      sst_columns wanted, struct sst_found *out);

/* A long value into the arena. ref: what the chunk holds in its place. The cache is bypassed if
 * `reads` is NULL. */
int sst_file_blob(struct task *task, struct sst_file *f, const struct datum *ref,
                  struct arena *arena, struct sst_reads *reads, struct bytes_view *out,
                  struct err *err) MUST_CHECK;

/* Reads single values, and keeps the last page pinned. Initialize it by setting `reads`. */
struct sst_value_reader {
    struct sst_reads *reads;
    struct sst_bytes *page;
    /* The caller will also ask for this many rows of the block after the present one, or before it
     * if the number is negative. A page that is not cached is read together with theirs. */
    int32_t rows_ahead;
};
void sst_value_reader_done(struct sst_value_reader *reader);
/* Acts as sst_file_value, but returns the reference to a blob instead of reading the blob. */
int sst_file_stored(struct task *task, struct sst_value_reader *reader, struct sst_file *f,
                    const struct sst_block *block, const struct enc_chunk *column, uint32_t row,
                    struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;
/* Returns the length of the blob or inherited value that `ref` names, or 0 if it is malformed. */
uint64_t sst_blob_length(const struct datum *ref);
/* Returns a value of a block of `f`, wherever it is stored. A value from a page or a blob is copied
 * into the arena. Any other value borrows from the block. */
int sst_file_value(struct task *task, struct sst_value_reader *reader, struct sst_file *f,
                   const struct sst_block *block, const struct enc_chunk *column, uint32_t row,
                   struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;

#endif
