/* sst_row_positions.c: the cached positions of a block's rows. */
#include "storage/sst/sst_row_positions.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/sst/sst_file_int.h"

enum { NUMBER_BITS = 16, FILE_BITS = 64 - NUMBER_BITS - SST_POSITION_BITS };

static void destroy_positions(struct sst_cached *cached)
{
    free(cached);
}

struct sst_row_positions *sst_row_positions_pin(const struct sst_file *file,
                                                const struct sst_block *block)
{
    uint64_t offset = block->cached.offset + 2; /* No block begins within the header of another. */
    struct sst_cached *cached = sst_cache_get(file->store->cache, block->cached.file, offset);
    if (!cached) {
        size_t size_bytes = sizeof(struct sst_row_positions) + block->n_rows * sizeof(uint64_t);
        struct sst_row_positions *positions = mem_zalloc(1, size_bytes);
        positions->cached = (struct sst_cached){.file = block->cached.file,
                                                .offset = offset,
                                                .size_bytes = size_bytes,
                                                .destroy = destroy_positions};
        cached = sst_cache_put(file->store->cache, &positions->cached);
    }
    return container_of(cached, struct sst_row_positions, cached);
}

struct sst_older_block sst_row_positions_name(const struct sst_block *block, uint32_t number)
{
    uint64_t file = block->cached.file + 1;
    bool fits = !(file >> FILE_BITS) && !(number >> NUMBER_BITS) &&
                block->n_rows <= 1U << (SST_POSITION_BITS - 1);
    return (struct sst_older_block){block, fits ? file << NUMBER_BITS | number : 0};
}

void sst_row_positions_set(struct sst_row_positions *positions, uint32_t row,
                           struct sst_older_block older, struct sst_position position)
{
    uint64_t entry =
        older.name << SST_POSITION_BITS | position.row << 1 | (position.end > position.row);
    if (older.name && position.row < older.block->n_rows)
        atomic_store_explicit(&positions->entries[row], entry, memory_order_relaxed);
}
