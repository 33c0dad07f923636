/* sst_positions.h: caches the positions of keys in a block.
 *
 * Every scan of a changed table searches a block for the same keys, namely those of the newer rows,
 * and each search misses the processor's caches several times. The results are therefore kept in
 * the block cache as a sorted list, through which the next scan only steps.
 *
 * The position of a key depends on nothing but the block. A list thus stays valid when the newer
 * rows change or move to other files. A list is immutable, and a reader that had to search for many
 * keys replaces it.
 */
#ifndef CAIRN_STORAGE_SST_SST_POSITIONS_H
#define CAIRN_STORAGE_SST_SST_POSITIONS_H

#include "storage/sst/sst_file.h"

/* The rows [row, end) have the key. If there are none, `row` is the first with a greater key. */
struct sst_position {
    uint32_t row, end;
    /* Where the newer row was in memory, or NULL. It may be stale, and is only prefetched. */
    const void *hint;
};

/* One reader's use of the list of one block. A zeroed struct is closed. */
struct sst_positions {
    struct sst_cache *cache; /* NULL while the reader is closed. */
    uint64_t file, offset;
    size_t list_bytes_max;
    struct sst_position_list *list; /* Pinned, or NULL. */
    uint32_t next;                  /* The entry that is probably asked for next. */
    uint32_t prefetched; /* The entries, in the direction of reading, whose hints were used. */
    bool is_backward;
    struct buf added, added_keys;
};

/* Opens the reader for a cached block of the file, unless it is open. */
void sst_positions_open(struct sst_positions *positions, const struct sst_file *file,
                        const struct sst_block *block, bool is_backward);
/* Returns false if the list does not have the key. */
bool sst_positions_get(struct sst_positions *positions, const uint8_t *key, uint32_t key_len,
                       struct sst_position *out);
/* Prefetches the hints of the entries that follow the one that sst_positions_get has returned. */
void sst_positions_prefetch(struct sst_positions *positions);
/* Notes the position of a key for later readers. */
void sst_positions_add(struct sst_positions *positions, const uint8_t *key, uint32_t key_len,
                       struct sst_position position);
/* Publishes the added positions if they are enough to justify a new list, and closes the reader. */
void sst_positions_close(struct sst_positions *positions);

#endif
