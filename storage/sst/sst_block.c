#include "storage/sst/sst_block.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/sst/sst_compress.h"
#include "storage/sst/sst_page.h"

enum { OMITTED_MAX = 64 };

/* The chunks that are cut out of a body, and their positions in its directory. */
struct omitted_chunks {
    uint32_t count;
    struct sst_piece pieces[OMITTED_MAX];
    uint16_t positions[OMITTED_MAX];
};

static void destroy_block(struct sst_cached *cached)
{
    struct sst_block *b = container_of(cached, struct sst_block, cached);
    free(b->data);
    free(b->heaps);
    free(b->key);
    free(b);
}

static struct enc_dir read_dir(const uint8_t *at)
{
    return (struct enc_dir){.column_id = load_le32(at),
                            .kind = at[4],
                            .enc = at[5],
                            .width = at[6],
                            .flags = at[7],
                            .dec_scale = (int16_t)load_le16(at + 8),
                            .offset = load_le32(at + 12),
                            .size_bytes = load_le32(at + 16),
                            .null_count = load_le32(at + 20),
                            .count = load_le32(at + 24)};
}

static bool parse_columns(struct sst_block *b, const uint8_t *body, size_t len,
                          const struct omitted_chunks *omitted)
{
    uint32_t cut_count = 0, cut_bytes = 0;
    for (uint16_t i = 0; i < b->n_cols; i++) {
        struct enc_dir dir = read_dir(body + SST_DATA_HEADER_BYTES + (size_t)i * SST_DIR_BYTES);
        if (i && dir.column_id <= b->cols[i - 1].column_id)
            return false;
        if (cut_count < omitted->count && omitted->positions[cut_count] == i) {
            b->cols[i].column_id = dir.column_id;
            b->cached.omitted |= sst_column_bit(dir.column_id);
            cut_bytes += omitted->pieces[cut_count++].size_bytes;
            continue;
        }
        dir.offset -= cut_bytes;
        if (dir.offset % 8 || dir.offset > len || dir.size_bytes > len - dir.offset ||
            !enc_open(&b->cols[i], &dir, body + dir.offset, b->n_rows))
            return false;
        b->has_blobs |= b->cols[i].blobs != NULL;
    }
    return true;
}

static bool parse_bits(const struct sst_block *b, const uint8_t *body, size_t len, uint32_t offset,
                       const uint64_t **out)
{
    size_t bytes = (size_t)(b->n_rows + 63) / 64 * 8;
    if (offset == 0)
        return true;
    if (offset % 8 || offset > len || bytes > len - offset)
        return false;
    *out = (const uint64_t *)(const void *)(body + offset);
    return true;
}

static bool find_special(struct sst_block *b)
{
    b->ts = sst_block_column(b, SST_COLUMN_TS);
    b->moved = sst_block_column(b, SST_COLUMN_MOVED);
    if (!b->ts || b->ts->kind != PHYS_INT64 || b->ts->null_count ||
        (b->first && !(b->first[0] & 1)) || (b->moved && b->moved->kind != PHYS_BYTES))
        return false;
    for (uint16_t i = 0; i < b->keys->n_parts; i++) {
        b->key[i] = sst_block_column(b, b->keys->parts[i].column_id);
        if (!b->key[i] || b->key[i]->kind != b->keys->parts[i].part.kind || b->key[i]->blobs)
            return false;
    }
    return true;
}

static struct sst_block *parse_block(uint8_t *take_data, size_t size, const uint8_t *body,
                                     size_t body_len, const struct sst_key_schema *keys,
                                     const struct omitted_chunks *omitted)
{
    struct sst_block *b = NULL;
    if (body_len < SST_DATA_HEADER_BYTES)
        goto bad;
    uint32_t n_rows = load_le32(body);
    uint16_t n_cols = load_le16(body + 4);
    if (n_rows == 0 || n_rows > INT32_MAX ||
        (body_len - SST_DATA_HEADER_BYTES) / SST_DIR_BYTES < n_cols)
        goto bad;
    b = mem_zalloc(1, sizeof *b + n_cols * sizeof b->cols[0]);
    b->cached.destroy = destroy_block;
    b->cached.size_bytes = size + sizeof *b + n_cols * sizeof b->cols[0];
    b->n_rows = n_rows;
    b->n_cols = n_cols;
    b->flags = load_le16(body + 6);
    b->min_ts = load_le64(body + 8);
    b->max_ts = load_le64(body + 16);
    b->keys = keys;
    b->data = take_data;
    b->key = mem_zalloc(keys->n_parts + 1u, sizeof *b->key);
    if (!parse_columns(b, body, body_len, omitted) ||
        !parse_bits(b, body, body_len, load_le32(body + 24), &b->first) ||
        !parse_bits(b, body, body_len, load_le32(body + 28), &b->deleted) || !find_special(b) ||
        !sst_pages_parse(b, body, body_len)) {
        destroy_block(&b->cached);
        return NULL;
    }
    return b;
bad:
    free(take_data);
    return NULL;
}

struct sst_block *sst_block_parse(uint8_t *take_data, size_t size, const uint8_t *body,
                                  size_t body_len, const struct sst_key_schema *keys)
{
    static const struct omitted_chunks none;
    return parse_block(take_data, size, body, body_len, keys, &none);
}

/* Chooses from the directory, which precedes every compressed piece. */
static void choose_omitted(const uint8_t *prefix, size_t len, sst_columns wanted,
                           struct omitted_chunks *omitted)
{
    uint16_t n_cols = len >= SST_DATA_HEADER_BYTES ? load_le16(prefix + 4) : 0;
    size_t dir_end = SST_DATA_HEADER_BYTES + (size_t)n_cols * SST_DIR_BYTES;
    for (uint16_t i = 0; dir_end <= len && i < n_cols && omitted->count < OMITTED_MAX; i++) {
        struct enc_dir dir = read_dir(prefix + SST_DATA_HEADER_BYTES + (size_t)i * SST_DIR_BYTES);
        if (dir.kind != PHYS_BYTES || dir.column_id >= SST_COLUMN_MOVED ||
            (wanted & sst_column_bit(dir.column_id)) || dir.offset < dir_end ||
            dir.size_bytes < OPTIMIZATION(omitted_column_bytes) || dir.size_bytes % 8 ||
            (dir.flags & ENC_FLAG_PAGED))
            continue;
        omitted->pieces[omitted->count] = (struct sst_piece){dir.offset, dir.size_bytes};
        omitted->positions[omitted->count++] = i;
    }
}

struct sst_block *sst_block_parse_compressed(const uint8_t *compressed, size_t len,
                                             const struct sst_key_schema *keys, sst_columns wanted)
{
    struct omitted_chunks omitted = {0};
    size_t prefix_len, body_len;
    const uint8_t *prefix = sst_plain_prefix(compressed, len, &prefix_len);
    for (uint16_t i = 0; i < keys->n_parts; i++)
        wanted |= sst_column_bit(keys->parts[i].column_id);
    choose_omitted(prefix, prefix_len, wanted, &omitted);
    uint8_t *body = sst_decompress(compressed, len, omitted.pieces, omitted.count, &body_len);
    return body ? parse_block(body, body_len, body, body_len, keys, &omitted) : NULL;
}

void sst_block_stamp(struct sst_block *b, hlc_time ts)
{
    b->min_ts = b->max_ts = ts;
    b->cols[b->ts - b->cols] = (struct enc_chunk){.column_id = SST_COLUMN_TS,
                                                  .kind = PHYS_INT64,
                                                  .enc = ENC_CONST,
                                                  .dec_scale = -1,
                                                  .n = b->n_rows,
                                                  .base = (int64_t)ts};
}

const struct enc_chunk *sst_block_column(const struct sst_block *b, uint32_t column_id)
{
    assert(column_id >= SST_COLUMN_MOVED || !(b->cached.omitted & sst_column_bit(column_id)));
    /* Column ids are usually consecutive, and each step of a search is a cache miss. */
    uint32_t guess = b->n_cols ? column_id - b->cols[0].column_id : 0;
    if (guess < b->n_cols && b->cols[guess].column_id == column_id)
        return &b->cols[guess];
    uint32_t lo = 0, hi = b->n_cols;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (b->cols[mid].column_id < column_id)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < b->n_cols && b->cols[lo].column_id == column_id ? &b->cols[lo] : NULL;
}

void sst_block_key(const struct sst_block *b, uint32_t row, struct buf *out)
{
    for (uint16_t i = 0; i < b->keys->n_parts; i++) {
        struct datum d = enc_get(b->key[i], row);
        key_append(out, &b->keys->parts[i].part, &d);
    }
}

void sst_probe_init(struct sst_probe *p, const struct sst_key_schema *keys, const void *key,
                    size_t len, struct arena *arena)
{
    *p = (struct sst_probe){.key = key, .len = len};
    p->parts = arena_array(arena, struct datum, keys->n_parts + 1u);
    const uint8_t *at = key, *end = at + len;
    for (; p->n_parts < keys->n_parts && at != end; p->n_parts++)
        if (!key_decode(&at, end, &keys->parts[p->n_parts].part, &p->parts[p->n_parts], arena))
            return;
    p->decoded = at == end;
}

static int compare_part(const struct key_part *part, const struct datum *a, const struct datum *b)
{
    if (a->null || b->null) {
        if (a->null == b->null)
            return 0;
        return a->null == part->nulls_first ? -1 : 1;
    }
    int cmp = datum_compare(a, b);
    return part->desc ? -cmp : cmp;
}

int sst_block_compare(const struct sst_block *b, uint32_t row, const struct sst_probe *p,
                      struct buf *scratch)
{
    if (p->decoded) {
        for (uint16_t i = 0; i < p->n_parts; i++) {
            struct datum d = enc_get(b->key[i], row);
            int cmp = compare_part(&b->keys->parts[i].part, &d, &p->parts[i]);
            if (cmp != 0)
                return cmp;
        }
        return p->n_parts < b->keys->n_parts;
    }
    buf_reset(scratch);
    sst_block_key(b, row, scratch);
    return key_compare(scratch->data, scratch->len, p->key, p->len);
}

uint32_t sst_block_key_end(const struct sst_block *b, uint32_t row)
{
    if (!b->first)
        return row + 1;
    for (row++; row < b->n_rows && !bit_get(b->first, row);)
        row += b->first[row / 64] ? 1 : 64 - row % 64;
    return row < b->n_rows ? row : b->n_rows;
}

uint32_t sst_block_key_start(const struct sst_block *b, uint32_t row)
{
    while (row && !sst_block_is_first(b, row))
        row--;
    return row;
}

bool sst_block_find(const struct sst_block *b, const struct sst_probe *p, uint32_t *row,
                    struct buf *scratch)
{
    uint32_t lo = *row, hi = b->n_rows;
    /* Leading integers and plain strings narrow the rows column by column. */
    for (uint16_t i = 0; p->decoded && i < p->n_parts && lo < hi; i++) {
        const struct enc_chunk *c = b->key[i];
        if (c->null_count || p->parts[i].null || b->keys->parts[i].part.desc)
            break;
        if (c->kind <= PHYS_INT64)
            enc_narrow(c, (int64_t)datum_integer(&p->parts[i]), &lo, &hi);
        else if (c->kind == PHYS_BYTES && c->enc == ENC_PLAIN)
            enc_narrow_bytes(c, &p->parts[i].u.bytes, &lo, &hi);
        else
            break;
        if (i + 1 == p->n_parts) {
            *row = lo;
            return lo < hi && p->n_parts == b->keys->n_parts;
        }
    }
    bool is_found = false;
    while (lo < hi) {
        uint32_t mid = lo + (hi - lo) / 2;
        int cmp = sst_block_compare(b, mid, p, scratch);
        is_found |= cmp == 0;
        if (cmp < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    *row = lo;
    return is_found;
}

uint32_t sst_block_seek(const struct sst_block *b, uint32_t from, const struct sst_probe *p,
                        struct buf *scratch)
{
    (void)sst_block_find(b, p, &from, scratch);
    return from;
}
