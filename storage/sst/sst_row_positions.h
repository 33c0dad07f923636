/* sst_row_positions.h: caches where the rows of one block belong in the blocks of an older file.
 *
 * sst_positions.h finds a position by its key. A newer row that is in a file needs no key for that,
 * because its number in its block identifies it. The block cache therefore holds one entry for each
 * row of such a block, and a scan reads the entries of consecutive rows without their keys.
 *
 * An entry names the older block to which it refers, so it is never stale. Entries are atomic, and
 * any reader may overwrite them.
 */
#ifndef CAIRN_STORAGE_SST_SST_ROW_POSITIONS_H
#define CAIRN_STORAGE_SST_SST_ROW_POSITIONS_H

#include "storage/sst/sst_positions.h"

struct sst_row_positions {
    struct sst_cached cached;
    /* From the highest bit down: the older block's name, its row, and whether that row has the key.
     * An unknown position is 0. */
    _Atomic uint64_t entries[];
};

/* An older block. Its name is 0 if it is too large for an entry, which then stays unknown. */
struct sst_older_block {
    const struct sst_block *block;
    uint64_t name;
};

enum { SST_POSITION_BITS = 14 }; /* The bits of an entry below the name. */

/* Returns the pinned entries of a cached block of the file. Creates them if necessary. */
struct sst_row_positions *sst_row_positions_pin(const struct sst_file *file,
                                                const struct sst_block *block);
/* Names a cached block that has this number in its file. */
struct sst_older_block sst_row_positions_name(const struct sst_block *block, uint32_t number);

/* Returns false if the position of `row` in the older block is not known. */
static inline bool sst_row_positions_get(const struct sst_row_positions *positions, uint32_t row,
                                         struct sst_older_block older, struct sst_position *out)
{
    uint64_t entry = atomic_load_explicit(&positions->entries[row], memory_order_relaxed);
    if (!older.name || entry >> SST_POSITION_BITS != older.name)
        return false;
    uint32_t at = (uint32_t)(entry % (1U << SST_POSITION_BITS)) >> 1;
    *out = (struct sst_position){at, entry & 1 ? sst_block_key_end(older.block, at) : at};
    return true;
}

/* Notes the position of `row`, unless its key follows all keys of the older block. */
void sst_row_positions_set(struct sst_row_positions *positions, uint32_t row,
                           struct sst_older_block older, struct sst_position position);

#endif
