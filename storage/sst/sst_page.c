/* sst_page.c: writes and decodes the value pages of a data block. */
#include "storage/sst/sst_page.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"

enum { ENTRY_BYTES = 8, COUNT_BYTES = 8, HEAP_PADDING_BYTES = 8 };

/* ---- writing ---- */

static uint32_t built_offset(const struct enc_build *column, uint32_t row)
{
    return row ? load_le32(column->values.data + (size_t)(row - 1) * 4) : 0;
}

static size_t measure_row(const struct enc_build *const *columns, size_t column_count, uint32_t row)
{
    size_t bytes = 0;
    for (size_t i = 0; i < column_count; i++)
        bytes += built_offset(columns[i], row + 1) - built_offset(columns[i], row);
    return bytes;
}

static uint32_t choose_page_end(const struct enc_build *const *columns, size_t column_count,
                                uint32_t row, size_t page_bytes)
{
    for (size_t bytes = 0; bytes < page_bytes && row < columns[0]->n; row++)
        bytes += measure_row(columns, column_count, row);
    return row;
}

/* The operating system reads and caches aligned parts of a file, and a page at an arbitrary offset
 * would need two of them. This ends an uncompressed page at `offset` within its part. The row that
 * crosses into the next part gets a page of its own. */
static uint32_t choose_aligned_end(const struct enc_build *const *columns, size_t column_count,
                                   uint32_t row, uint64_t offset)
{
    size_t part_bytes = (size_t)OPTIMIZATION(value_page_bytes);
    size_t used_bytes = offset % part_bytes + SST_BLOCK_HEADER_BYTES;
    used_bytes += measure_row(columns, column_count, row);

    for (row++; row < columns[0]->n; row++) {
        used_bytes += measure_row(columns, column_count, row);
        if (used_bytes > part_bytes)
            break;
    }
    return row;
}

void sst_pages_write(const struct enc_build *const *columns, size_t column_count,
                     struct sst_compressor *compressor, struct sst_place origin, struct buf *out,
                     struct buf *body)
{
    assert(column_count && body->len % 8 == 0);
    /* Large pages compress better, and add little to a lookup that must read a large block. */
    size_t page_bytes = (size_t)OPTIMIZATION(value_page_bytes);
    page_bytes = body->len / 2 > page_bytes ? body->len / 2 : page_bytes;
    struct sst_piece *pieces = mem_alloc(column_count * sizeof *pieces);
    struct buf page = {0};
    size_t begin = out->len;
    uint64_t count = 0;
    bool is_aligned = false;
    for (uint32_t row = 0; row < columns[0]->n; count++) {
        uint32_t end =
            is_aligned ? choose_aligned_end(columns, column_count, row, origin.offset + out->len)
                       : choose_page_end(columns, column_count, row, page_bytes);
        buf_reset(&page);
        for (size_t i = 0; i < column_count; i++) {
            uint32_t from = built_offset(columns[i], row);
            pieces[i] =
                (struct sst_piece){(uint32_t)page.len, built_offset(columns[i], end) - from};
            buf_put(&page, columns[i]->heap.data + from, pieces[i].size_bytes);
        }
        size_t page_begin = out->len;
        sst_block_append(out, origin, SST_BLOCK_PAGE, page.data, page.len, compressor, pieces,
                         column_count);
        /* Values that do not compress gain nothing from large pages. */
        is_aligned = !sst_block_is_compressed(out->data + page_begin);
        buf_put_le32(body, end);
        buf_put_le32(body, (uint32_t)(out->len - begin));
        row = end;
    }
    buf_put_le64(body, count);
    buf_done(&page);
    free(pieces);
}

/* ---- the directory ---- */

/* Returns the first row of a page. Page n_pages gives the number of rows. */
static uint32_t first_row(const struct sst_block *block, uint32_t page)
{
    return page ? load_le32(block->pages + (size_t)(page - 1) * ENTRY_BYTES) : 0;
}

static uint32_t page_offset(const struct sst_block *block, uint32_t page)
{
    return page ? load_le32(block->pages + (size_t)(page - 1) * ENTRY_BYTES + 4) : 0;
}

static struct sst_extent page_extent(const struct sst_block *block, uint32_t page)
{
    uint32_t offset = page_offset(block, page);
    return (struct sst_extent){offset, page_offset(block, page + 1) - offset};
}

/* Returns the part of a column's heap that a page holds. */
static struct sst_piece heap_piece(const struct sst_block *block, const struct enc_chunk *column,
                                   uint32_t page)
{
    uint32_t from = enc_heap_offset(column, first_row(block, page));
    return (struct sst_piece){from, enc_heap_offset(column, first_row(block, page + 1)) - from};
}

static bool check_columns(struct sst_block *block)
{
    uint64_t heap_bytes = 0;
    for (const struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++) {
        if (!c->is_paged)
            continue;
        block->cached.in_pages |= sst_column_bit(c->column_id);
        heap_bytes += c->values_bytes;
    }
    for (uint16_t i = 0; i < block->keys->n_parts; i++)
        if (block->key[i]->is_paged)
            return false;
    return heap_bytes <= SST_PAGED_BYTES_MAX && !(block->moved && block->moved->is_paged);
}

bool sst_pages_parse(struct sst_block *block, const uint8_t *body, size_t len)
{
    if (!check_columns(block))
        return false;
    if (!(block->flags & SST_FLAG_PAGED))
        return !block->cached.in_pages;
    uint64_t count = load_le64(body + len - COUNT_BYTES);
    if (count > (len - COUNT_BYTES) / ENTRY_BYTES)
        return false;
    block->n_pages = (uint32_t)count;
    block->pages = body + len - COUNT_BYTES - count * ENTRY_BYTES;
    for (uint32_t page = 0; page < count; page++)
        if (first_row(block, page + 1) <= first_row(block, page) ||
            page_offset(block, page + 1) <= page_offset(block, page))
            return false;
    return first_row(block, block->n_pages) == block->n_rows;
}

uint32_t sst_pages_size(const struct sst_block *block)
{
    return page_offset(block, block->n_pages);
}

struct sst_extent sst_pages_extent(const struct sst_block *block, uint32_t first, uint32_t last)
{
    assert(first <= last && last < block->n_pages);
    uint32_t from = page_offset(block, first);
    return (struct sst_extent){block->cached.offset - sst_pages_size(block) + from,
                               page_offset(block, last + 1) - from};
}

struct sst_page_slot sst_pages_find(const struct sst_block *block, const struct enc_chunk *column,
                                    uint32_t row)
{
    assert(column->is_paged && row < block->n_rows);
    uint32_t page = 0;
    for (uint32_t last = block->n_pages - 1; page < last;) {
        uint32_t middle = page + (last - page) / 2;
        if (first_row(block, middle + 1) <= row)
            page = middle + 1;
        else
            last = middle;
    }
    uint32_t from = enc_heap_offset(column, row);
    struct sst_page_slot slot = {.page = page_extent(block, page),
                                 .page_index = page,
                                 .len = enc_heap_offset(column, row + 1) - from};
    for (const struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++) {
        if (!c->is_paged)
            continue;
        struct sst_piece piece = heap_piece(block, c, page);
        if (c == column)
            slot.offset = slot.page_len + (from - piece.offset);
        slot.page_len += piece.size_bytes;
    }
    return slot;
}

/* ---- loading whole columns ---- */

static void allocate_heaps(struct sst_block *block, sst_columns wanted)
{
    size_t bytes = 0;
    for (struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++) {
        c->in_pages = c->is_paged && !(wanted & sst_column_bit(c->column_id));
        bytes += c->is_paged && !c->in_pages ? c->values_bytes : 0;
    }
    uint8_t *heap = block->heaps = mem_alloc(bytes + HEAP_PADDING_BYTES);
    memset(heap + bytes, 0, HEAP_PADDING_BYTES);
    for (struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++) {
        if (!c->is_paged || c->in_pages)
            continue;
        c->values = heap;
        heap += c->values_bytes;
    }
    block->cached.size_bytes += bytes;
    block->cached.in_pages &= ~wanted;
}

static bool load_page(struct sst_block *block, uint32_t page, struct sst_body_reader *in)
{
    for (const struct enc_chunk *c = block->cols; c < block->cols + block->n_cols; c++) {
        if (!c->is_paged)
            continue;
        struct sst_piece piece = heap_piece(block, c, page);
        uint8_t *to = c->in_pages ? NULL : block->heaps + (c->values - block->heaps) + piece.offset;
        if (!sst_body_read(in, to, piece.size_bytes))
            return false;
    }
    return sst_body_is_consumed(in);
}

bool sst_pages_load(struct sst_block *block, const uint8_t *pages, struct sst_place place,
                    sst_columns wanted)
{
    assert(!block->heaps);
    allocate_heaps(block, wanted);
    for (uint32_t page = 0; page < block->n_pages; page++) {
        struct sst_extent extent = page_extent(block, page);
        const uint8_t *stored = pages + extent.offset, *body;
        size_t len;
        if (!sst_block_check(stored, extent.size, SST_BLOCK_PAGE, &place, &body, &len))
            return false;
        struct sst_body_reader in = sst_body_reader_of(body, len, sst_block_is_compressed(stored));
        if (!load_page(block, page, &in))
            return false;
        place.offset += extent.size;
    }
    return true;
}
