/* sst_page.h: keeps the wide values of a data block in small pages.
 *
 * A data block holds thousands of rows, which suits scans. Its wide text and binary columns keep
 * only their offsets there. Their heaps are cut by rows into pages, which are checksummed,
 * compressed and cached separately. A scan of narrow columns therefore reads no page, and a lookup
 * of one row reads one.
 *
 *     file       ... | page | page | page | data block | ...
 *     page       a block of type SST_BLOCK_PAGE. Its body has the heap bytes of the page's rows
 *                for each paged column in turn, by ascending column ID.
 *     directory  the end of the data block's body, with 8 bytes for each page
 *                    0 u32 the row after the page's last  4 u32 the bytes of this and all
 *                    earlier pages in the file
 *                followed by the number of pages (u64)
 *
 * Key columns and moved keys are never paged. The module does no I/O, and is fuzz tested.
 */
#ifndef CAIRN_STORAGE_SST_SST_PAGE_H
#define CAIRN_STORAGE_SST_SST_PAGE_H

#include "storage/sst/enc_build.h"
#include "storage/sst/sst_block.h"

enum { SST_PAGED_BYTES_MAX = 16 << 20 }; /* The paged heaps of one block hold at most this much. */

/* Appends the pages of `columns` to `out`, and their directory to the data block's `body`. `origin`
 * is the place of out->data[0]. */
void sst_pages_write(const struct enc_build *const *columns, size_t column_count,
                     struct sst_compressor *compressor, struct sst_place origin, struct buf *out,
                     struct buf *body);

/* Finds the directory of a block whose columns are parsed. Returns false if it is malformed. */
bool sst_pages_parse(struct sst_block *block, const uint8_t *body, size_t len);
/* Returns the number of bytes that the pages occupy before the block in the file. */
uint32_t sst_pages_size(const struct sst_block *block);
/* Loads the heaps of the `wanted` columns into a block that is not shared yet and has none loaded.
 * `pages` holds all pages as they are stored at `place`. Returns false if they are corrupt, and the
 * block must then be destroyed. */
bool sst_pages_load(struct sst_block *block, const uint8_t *pages, struct sst_place place,
                    sst_columns wanted);

/* Returns the place in the file of the pages `first` to `last`. The block must know its offset. */
struct sst_extent sst_pages_extent(const struct sst_block *block, uint32_t first, uint32_t last);

/* The position of a value in the pages of its block. */
struct sst_page_slot {
    struct sst_extent page; /* The offset counts from the first page. */
    uint32_t page_len;      /* The length of the page's uncompressed body. */
    uint32_t offset, len;   /* The value's bytes within that body. */
    uint32_t page_index;
};
struct sst_page_slot sst_pages_find(const struct sst_block *block, const struct enc_chunk *column,
                                    uint32_t row);

#endif
