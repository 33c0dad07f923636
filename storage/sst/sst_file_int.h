/* sst_file_int.h: what the files that implement sst_file.h share. */
#ifndef CAIRN_STORAGE_SST_SST_FILE_INT_H
#define CAIRN_STORAGE_SST_SST_FILE_INT_H

#include "base/lock.h"
#include "storage/sst/sst_file.h"

struct sst_store {
    struct lock lock;
    struct list open; /* files with a descriptor, least recently used first */
    uint32_t open_count, open_max;
    uint64_t fd_epoch; /* Descriptors that were opened in an earlier epoch must be closed. */
    struct sst_cache *cache;
    uint64_t cache_bytes_max;
    /* What all running prefetches have requested. */
    _Atomic uint64_t prefetch_bytes;
    _Atomic uint64_t next_id;
    _Atomic uint64_t corrupt_blocks, bytes_read;
    /* The files that one job is closing and deleting. Deleting a large file is slow, so a job for
     * each would occupy all worker threads, which reads need. */
    struct list released;
    uint64_t released_bytes;
    bool is_releasing;
    bool is_destroyed; /* That job frees the store when it has finished. */
};

struct sst_file {
    _Atomic uint32_t refs;
    struct sst_store *store;
    uint64_t id; /* The file's number in the block cache. */
    char *path;
    uint64_t size_bytes, uid;
    uint32_t generation;
    hlc_time stamp; /* The timestamp of all rows, or 0 if the stored ones apply. */
    _Atomic bool obsolete;
    _Atomic uint64_t damaged;          /* The offset of an unreadable block plus 1, or 0. */
    _Atomic uint32_t consecutive_hits; /* The number of lookups in a row that found their key. */

    /* The store's lock protects these members. */
    struct file *fd;
    uint32_t fd_users;
    uint64_t fd_epoch;
    struct list_node link;

    /* These members are loaded on first use. Storing `keys` publishes them. */
    struct lock load_lock;
    struct sst_footer footer;
    struct sst_index
        directory; /* The parts of the block index. It is empty if there is only one. */
    struct sst_key_schema *_Atomic keys;
    struct sst_info props; /* keys: malloc'ed */

    struct sst_file *original; /* Its `damaged` applies. Without a stamp, it is this file. */
};

/* A cached block that needs no parsing: a filter, a page or a part of a long value. */
struct sst_bytes {
    struct sst_cached cached;
    const uint8_t *body; /* The uncompressed body. */
    size_t len;
    uint64_t stored_bytes; /* The size of the block in the file. */
    uint8_t *data;
};

/* Loads the footer and the properties unless they are known. */
int sst_file_need_footer(struct task *task, struct sst_file *f, struct sst_reads *reads,
                         struct err *err) MUST_CHECK;
/* Starts to read an extent. It waits or fails only if the file has to be opened. */
int sst_file_read_ahead(struct task *task, struct sst_file *f, struct sst_extent e,
                        struct err *err) MUST_CHECK;
/* Reads an extent into memory that the caller must free. */
int sst_file_read_extent(struct task *task, struct sst_file *f, struct sst_extent e,
                         struct sst_reads *reads, uint8_t **data, struct err *err) MUST_CHECK;
/* Verifies and expands a block that was read from the extent. Returns one reference to a struct
 * sst_bytes that is not cached yet, or NULL if the block is corrupt. */
struct sst_cached *sst_file_parse_bytes(const struct sst_file *f, struct sst_extent extent,
                                        uint8_t type, uint8_t *take_data);
/* Returns the pinned block that begins at extent.offset and ends within the extent. */
int sst_file_bytes(struct task *task, struct sst_file *f, struct sst_extent extent, uint8_t type,
                   bool uses_cache, struct sst_reads *reads, struct sst_bytes **out,
                   struct err *err) MUST_CHECK;
/* Returns whether a lookup should consult the Bloom filter. */
bool sst_file_needs_filter(const struct sst_file *f);
/* Returns false if a cached part of the filter excludes the key. The footer must be loaded. */
bool sst_file_may_have_now(struct sst_file *f, uint64_t hash);
/* Marks the file as corrupt at `offset`, and fails with data_corrupted (XX001). */
int sst_file_fail_corrupt(struct sst_file *f, uint64_t offset, struct err *err);

#endif
