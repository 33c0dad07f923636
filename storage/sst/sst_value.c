/* sst_value.c: reads the values that are stored outside their data block, in pages or blobs. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "storage/sst/sst_file_int.h"
#include "storage/sst/sst_page.h"

int sst_file_blob(struct task *task, struct sst_file *f, const struct datum *ref,
                  struct arena *arena, struct sst_reads *reads, struct bytes_view *out,
                  struct err *err)
{
    if (ref->u.bytes.len == ROW_REFERENCE_BYTES) { /* The caller resolves an inherited value. */
        *out = ref->u.bytes;
        return 0;
    }
    struct sst_blob_ref blob;
    if (!sst_blob_ref_read(view_data(&ref->u.bytes), ref->u.bytes.len, &blob) ||
        blob.blocks > f->size_bytes / SST_BLOCK_HEADER_BYTES)
        return sst_file_fail_corrupt(f, 0, err);
    if (reads && reads->prefetch && blob.len > (uint64_t)OPTIMIZATION(cached_value_bytes))
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the value is too long to be prefetched");
    uint8_t *data = arena_try_alloc(arena, blob.len);
    if (!data)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    bool uses_cache = reads && blob.len <= (uint64_t)OPTIMIZATION(cached_value_bytes);
    uint64_t at = blob.offset;
    uint32_t crc = 0;
    for (uint64_t done = 0, n; done < blob.len; done += n) {
        n = blob.len - done < SST_BLOB_CHUNK_BYTES ? blob.len - done : SST_BLOB_CHUNK_BYTES;
        /* A compressed block is shorter than this extent. Its header has its real size. */
        uint64_t left = at < f->size_bytes ? f->size_bytes - at : 0;
        struct sst_extent extent = {at, sst_block_size(n) < left ? sst_block_size(n) : left};
        struct sst_bytes *part = NULL;
        int code = sst_file_bytes(task, f, extent, SST_BLOCK_BLOB, uses_cache, reads, &part, err);
        if (code)
            return code;
        bool is_valid = part->len == n;
        if (is_valid)
            memcpy(data + done, part->body, n);
        at += part->stored_bytes;
        sst_cached_unref(&part->cached);
        if (!is_valid)
            return sst_file_fail_corrupt(f, extent.offset, err);
        crc = crc32c(crc, data + done, n);
        task_tick(task, TASK_BYTES(n));
    }
    if (crc != blob.crc)
        return sst_file_fail_corrupt(f, blob.offset, err);
    *out = view_of(data, (uint32_t)blob.len);
    return 0;
}

void sst_value_reader_done(struct sst_value_reader *reader)
{
    if (reader->page)
        sst_cached_unref(&reader->page->cached);
    reader->page = NULL;
}

/* Loads the pages `first` to `last` into the cache with one read. */
static int cache_pages(struct task *task, struct sst_file *f, const struct sst_block *block,
                       uint32_t first, uint32_t last, struct sst_reads *reads, struct err *err)
{
    struct sst_extent all = sst_pages_extent(block, first, last);
    uint8_t *data = NULL;
    int code = sst_file_read_extent(task, f, all, reads, &data, err);

    for (uint32_t page = first; !code && page <= last; page++) {
        struct sst_extent one = sst_pages_extent(block, page, page);
        uint8_t *copy = memcpy(mem_alloc(one.size), data + (one.offset - all.offset), one.size);
        struct sst_cached *parsed = sst_file_parse_bytes(f, one, SST_BLOCK_PAGE, copy);
        if (parsed)
            sst_cached_unref(sst_cache_put(f->store->cache, parsed));
        else
            code = sst_file_fail_corrupt(f, one.offset, err);
    }
    free(data);
    return code;
}

static bool is_page_cached(struct sst_file *f, const struct sst_block *block, uint32_t page)
{
    struct sst_cached *cached = sst_file_cached(f, sst_pages_extent(block, page, page).offset);
    bool is_cached = cached != NULL;
    sst_cached_unref(cached);
    return is_cached;
}

/* Loads the page of `from`, which is not cached, and its neighbors toward the page `goal`. Does
 * nothing if no neighbor needs to be read. */
static int cache_adjacent_pages(struct task *task, struct sst_file *f,
                                const struct sst_block *block, struct sst_page_slot from,
                                uint32_t goal, struct sst_reads *reads, struct err *err)
{
    /* The limit keeps the cache from evicting the pages before they are used. */
    uint64_t bytes_max = (uint64_t)OPTIMIZATION(adjacent_page_bytes);
    uint32_t end = from.page_index;
    for (uint64_t bytes = from.page_len; end != goal && bytes < bytes_max; bytes += from.page_len) {
        uint32_t next = goal > end ? end + 1 : end - 1;
        if (is_page_cached(f, block, next))
            break;
        end = next;
    }

    if (end == from.page_index)
        return 0;
    return end > from.page_index ? cache_pages(task, f, block, from.page_index, end, reads, err)
                                 : cache_pages(task, f, block, end, from.page_index, reads, err);
}

static int read_from_page(struct task *task, struct sst_value_reader *reader, struct sst_file *f,
                          const struct sst_block *block, const struct enc_chunk *column,
                          uint32_t row, struct arena *arena, struct bytes_view *out,
                          struct err *err)
{
    struct sst_page_slot slot = sst_pages_find(block, column, row);
    struct sst_extent extent = slot.page;
    extent.offset += block->cached.offset - sst_pages_size(block);
    bool is_pinned = reader->page && reader->page->cached.file == f->id &&
                     reader->page->cached.offset == extent.offset;

    if (!is_pinned && reader->rows_ahead && !is_page_cached(f, block, slot.page_index)) {
        uint32_t goal =
            sst_pages_find(block, column, row + (uint32_t)reader->rows_ahead).page_index;
        if (cache_adjacent_pages(task, f, block, slot, goal, reader->reads, err))
            return err->code;
    }

    if (!is_pinned) {
        sst_value_reader_done(reader);
        int code = sst_file_bytes(task, f, extent, SST_BLOCK_PAGE, true, reader->reads,
                                  &reader->page, err);
        if (code)
            return code;
    }

    if (reader->page->len != slot.page_len)
        return sst_file_fail_corrupt(f, extent.offset, err);
    *out = view_copy(arena, reader->page->body + slot.offset, slot.len);
    return 0;
}

uint64_t sst_blob_length(const struct datum *ref)
{
    struct row_reference inherited;
    struct sst_blob_ref blob;
    if (row_reference_read(ref, &inherited))
        return inherited.len;
    return sst_blob_ref_read(view_data(&ref->u.bytes), ref->u.bytes.len, &blob) ? blob.len : 0;
}

int sst_file_stored(struct task *task, struct sst_value_reader *reader, struct sst_file *f,
                    const struct sst_block *block, const struct enc_chunk *column, uint32_t row,
                    struct arena *arena, struct datum *out, struct err *err)
{
    if (!column->in_pages || enc_is_null(column, row)) {
        *out = enc_get(column, row);
        return 0;
    }
    *out = (struct datum){.kind = PHYS_BYTES, .dec_scale = column->dec_scale};
    return read_from_page(task, reader, f, block, column, row, arena, &out->u.bytes, err);
}

int sst_file_value(struct task *task, struct sst_value_reader *reader, struct sst_file *f,
                   const struct sst_block *block, const struct enc_chunk *column, uint32_t row,
                   struct arena *arena, struct datum *out, struct err *err)
{
    struct datum value;
    int code = sst_file_stored(task, reader, f, block, column, row, arena, &value, err);
    if (!code && !value.null && enc_is_blob(column, row))
        code = sst_file_blob(task, f, &value, arena, reader->reads, &value.u.bytes, err);
    if (!code)
        *out = value;
    return code;
}
