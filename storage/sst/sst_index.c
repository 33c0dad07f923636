/* sst_index.c: searches, partitions and loads the block index of a file. */
#include "storage/sst/sst_index.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/sst/sst_file_int.h"

bool sst_index_parse(const uint8_t *body, size_t len, uint64_t file_bytes, struct sst_index *out)
{
    if (len < 8 || (len - 8) / SST_INDEX_ENTRY_BYTES < load_le32(body))
        return false;
    for (uint32_t i = 0; i < load_le32(body); i++) {
        const uint8_t *e = body + 8 + (size_t)i * SST_INDEX_ENTRY_BYTES;
        uint64_t place = load_le32(e + 36), first = load_le32(e + 40), last = load_le32(e + 44);
        if (place + first + last > len || load_le64(e) > file_bytes || load_le32(e + 12) == 0)
            return false;
    }
    *out = (struct sst_index){.body = body, .n_blocks = load_le32(body)};
    return true;
}

struct sst_index_entry sst_index_get(const struct sst_index *index, uint32_t i)
{
    const uint8_t *e = index->body + 8 + (size_t)i * SST_INDEX_ENTRY_BYTES;
    struct sst_index_entry x = {.offset = load_le64(e),
                                .size = load_le32(e + 8),
                                .rows = load_le32(e + 12),
                                .min_ts = load_le64(e + 16),
                                .max_ts = load_le64(e + 24),
                                .flags = load_le32(e + 32),
                                .first_len = load_le32(e + 40),
                                .last_len = load_le32(e + 44)};
    if (index->stamp)
        x.min_ts = x.max_ts = index->stamp;
    x.first_key = index->body + load_le32(e + 36);
    x.last_key = x.first_key + x.first_len;
    return x;
}

uint32_t sst_index_seek_version(const struct sst_index *index, const void *key, size_t len,
                                hlc_time ts)
{
    uint32_t lo = 0, hi = index->n_blocks;
    while (lo < hi) {
        uint32_t mid = lo + (hi - lo) / 2;
        struct sst_index_entry e = sst_index_get(index, mid);
        int cmp = key_compare(e.last_key, e.last_len, key, len);
        if (cmp < 0 || (cmp == 0 && (e.flags & SST_FLAG_CONTINUES) && e.min_ts > ts))
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

uint32_t sst_index_seek(const struct sst_index *index, const void *key, size_t len)
{
    return sst_index_seek_version(index, key, len, HLC_MAX);
}

/* ---- writing ---- */

/* Appends an index body. `list` holds an array of struct sst_index_entry. */
static void put_body(const struct buf *list, struct buf *out)
{
    const struct sst_index_entry *entries = (const void *)list->data;
    uint32_t count = (uint32_t)(list->len / sizeof *entries);
    uint32_t place = 8 + count * SST_INDEX_ENTRY_BYTES;
    buf_put_le64(out, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct sst_index_entry *e = &entries[i];
        buf_put_le64(out, e->offset);
        buf_put_le32(out, e->size);
        buf_put_le32(out, e->rows);
        buf_put_le64(out, e->min_ts);
        buf_put_le64(out, e->max_ts);
        buf_put_le32(out, e->flags);
        buf_put_le32(out, place);
        buf_put_le32(out, e->first_len);
        buf_put_le32(out, e->last_len);
        place += e->first_len + e->last_len;
    }
    for (uint32_t i = 0; i < count; i++) {
        buf_put(out, entries[i].first_key, entries[i].first_len);
        buf_put(out, entries[i].last_key, entries[i].last_len);
    }
}

/* Long keys get larger parts, which keeps the directory at about a fiftieth of the index. */
static bool ends_part(const struct sst_index_entry *e, uint64_t part_bytes)
{
    enum { SHORT_KEY_BYTES = 48 };
    return !(e->flags & SST_FLAG_CONTINUES) &&
           part_bytes >=
               (uint64_t)OPTIMIZATION(index_part_bytes) * (1 + e->last_len / SHORT_KEY_BYTES);
}

void sst_index_partition(struct buf *out, size_t at, struct sst_place origin, struct buf *directory)
{
    struct buf body = {0}, entries = {0}, parts = {0};
    buf_put(&body, out->data + at + SST_BLOCK_HEADER_BYTES, out->len - at - SST_BLOCK_HEADER_BYTES);
    struct sst_index whole = {.body = body.data, .n_blocks = load_le32(body.data)};
    uint64_t part_bytes = 0;
    out->len = whole.n_blocks ? at : out->len;
    for (uint32_t i = 0; i < whole.n_blocks; i++) {
        struct sst_index_entry e = sst_index_get(&whole, i);
        buf_put(&entries, &e, sizeof e);
        part_bytes += SST_INDEX_ENTRY_BYTES + e.first_len + e.last_len;
        if (i + 1 < whole.n_blocks && !ends_part(&e, part_bytes))
            continue;
        size_t begin = sst_block_begin(out);
        struct sst_place place = {origin.uid, origin.offset + begin, origin.generation};
        put_body(&entries, out);
        sst_block_seal(out, begin, SST_BLOCK_INDEX, &place);
        struct sst_index_entry part = {.offset = place.offset,
                                       .size = (uint32_t)(out->len - begin),
                                       .rows = i + 1,
                                       .last_key = e.last_key,
                                       .last_len = e.last_len};
        buf_put(&parts, &part, sizeof part);
        buf_reset(&entries);
        part_bytes = 0;
    }
    if (parts.len > sizeof(struct sst_index_entry))
        put_body(&parts, directory);
    buf_done(&body);
    buf_done(&entries);
    buf_done(&parts);
}

/* ---- loading ---- */

static uint32_t clamp_part(const struct sst_file *f, uint32_t part)
{
    uint32_t last = f->directory.n_blocks ? f->directory.n_blocks - 1 : 0;
    return part < last ? part : last;
}

uint32_t sst_index_part_of(const struct sst_file *f, const void *key, size_t len)
{
    return f->directory.n_blocks ? clamp_part(f, sst_index_seek(&f->directory, key, len)) : 0;
}

struct sst_extent sst_index_part_extent(const struct sst_file *f, uint32_t part)
{
    if (!f->directory.n_blocks)
        return f->footer.index;
    struct sst_index_entry e = sst_index_get(&f->directory, part);
    return (struct sst_extent){e.offset, e.size};
}

static void destroy_index(struct sst_cached *cached)
{
    struct sst_index *x = container_of(cached, struct sst_index, cached);
    free(x->data);
    free(x);
}

static struct sst_index *create_index(const struct sst_file *f, const struct sst_index *parsed,
                                      uint8_t *take_data, struct sst_extent cached_as)
{
    struct sst_index *x = mem_alloc(sizeof *x);
    *x = *parsed;
    x->data = take_data;
    x->stamp = f->stamp;
    x->cached = (struct sst_cached){.refs = 1,
                                    .file = f->id,
                                    .offset = cached_as.offset,
                                    .size_bytes = cached_as.size + sizeof *x,
                                    .destroy = destroy_index};
    return x;
}

/* Verifies a part within `data`, which was read from the extent `read`. */
static bool parse_part(const struct sst_file *f, uint32_t part, const uint8_t *data,
                       struct sst_extent read, struct sst_index *out)
{
    struct sst_extent e = sst_index_part_extent(f, part);
    struct sst_place place = {f->uid, e.offset, f->generation};
    const uint8_t *body = NULL;
    size_t len = 0;
    if (e.offset < read.offset || e.offset + e.size > read.offset + read.size ||
        !sst_block_check(data + (e.offset - read.offset), e.size, SST_BLOCK_INDEX, &place, &body,
                         &len) ||
        !sst_index_parse(body, len, f->size_bytes, out))
        return false;
    out->part = part;
    out->first_block = part ? sst_index_get(&f->directory, part - 1).rows : 0;
    out->has_next_part = part + 1 < f->directory.n_blocks;
    return !f->directory.n_blocks || (out->n_blocks && out->first_block + out->n_blocks ==
                                                           sst_index_get(&f->directory, part).rows);
}

int sst_file_index_part(struct task *task, struct sst_file *f, uint32_t part,
                        struct sst_reads *reads, struct sst_index **out, struct err *err)
{
    int code = sst_file_need_footer(task, f, reads, err);
    if (code)
        return code;
    part = clamp_part(f, part);
    struct sst_extent extent = sst_index_part_extent(f, part);
    struct sst_cached *c = sst_file_cached(f, extent.offset);
    if (!c) {
        struct sst_index parsed;
        uint8_t *data = NULL;
        code = sst_file_read_extent(task, f, extent, reads, &data, err);
        if (code)
            return code;
        if (!parse_part(f, part, data, extent, &parsed)) {
            free(data);
            return sst_file_fail_corrupt(f, extent.offset, err);
        }
        c = sst_cache_put_favored(f->store->cache, &create_index(f, &parsed, data, extent)->cached);
    }
    *out = container_of(c, struct sst_index, cached);
    return 0;
}

int sst_file_index_for(struct task *task, struct sst_file *f, const void *key, size_t len,
                       struct sst_reads *reads, struct sst_index **out, struct err *err)
{
    int code = sst_file_need_footer(task, f, reads, err);
    return code ? code
                : sst_file_index_part(task, f, sst_index_part_of(f, key, len), reads, out, err);
}

/* The joined parts are cached under an odd offset, at which no block can begin. */
static uint64_t joined_offset(const struct sst_file *f)
{
    return f->footer.index.offset + 1;
}

int sst_file_index_uncached(struct task *task, struct sst_file *f, struct sst_reads *reads,
                            struct sst_index **out, struct err *err)
{
    struct buf entries = {0}, body = {0};
    uint8_t *data = NULL;
    int code = sst_file_need_footer(task, f, reads, err);
    if (code == 0)
        code = sst_file_read_extent(task, f, f->footer.index, reads, &data, err);
    for (uint32_t number = 0; code == 0 && number == clamp_part(f, number); number++) {
        struct sst_index part = {0};
        if (!parse_part(f, number, data, f->footer.index, &part))
            code = sst_file_fail_corrupt(f, sst_index_part_extent(f, number).offset, err);
        for (uint32_t i = 0; code == 0 && i < part.n_blocks; i++) {
            struct sst_index_entry e = sst_index_get(&part, i);
            buf_put(&entries, &e, sizeof e);
        }
    }
    if (code == 0) {
        put_body(&entries, &body);
        assert(body.data);
        uint8_t *copy = memcpy(mem_alloc(body.len), body.data, body.len);
        *out = create_index(f, &(struct sst_index){.body = copy, .n_blocks = load_le32(copy)}, copy,
                            (struct sst_extent){joined_offset(f), body.len});
    }
    free(data);
    buf_done(&entries);
    buf_done(&body);
    return code;
}

int sst_file_index(struct task *task, struct sst_file *f, struct sst_reads *reads,
                   struct sst_index **out, struct err *err)
{
    int code = sst_file_need_footer(task, f, reads, err);
    if (code || !f->directory.n_blocks)
        return code ? code : sst_file_index_part(task, f, 0, reads, out, err);
    struct sst_cached *c = sst_file_cached(f, joined_offset(f));
    if (!c) {
        struct sst_index *whole = NULL;
        code = sst_file_index_uncached(task, f, reads, &whole, err);
        if (code)
            return code;
        c = sst_cache_put(f->store->cache, &whole->cached);
    }
    *out = container_of(c, struct sst_index, cached);
    return 0;
}
