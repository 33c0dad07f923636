/* Fuzzes data blocks behind their checksum, compressed or not: a body that is accepted is read in
 * every way without harm, and every way agrees with every other. */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "storage/sst/bitpack.h"
#include "storage/sst/enc_build.h"
#include "storage/sst/enc_test.h"
#include "storage/sst/sst_block.h"
#include "storage/sst/sst_bloom.h"
#include "storage/sst/sst_compress.h"
#include "storage/sst/sst_page.h"
#include "tests/fuzz/fuzz_main.h"

enum { COLS = 5, PAGED_COLUMN = 11, ROWS_MAX = 20000 };

static struct sst_key_schema *make_keys(void)
{
    struct sst_key_schema *k = calloc(1, sizeof *k + 2 * sizeof k->parts[0]);
    k->n_parts = 2;
    k->parts[0].column_id = 2;
    k->parts[0].part = (struct key_part){.kind = PHYS_INT32, .dec_scale = -1};
    k->parts[1].column_id = 5;
    k->parts[1].part = (struct key_part){.kind = PHYS_BYTES, .desc = true, .dec_scale = -1};
    return k;
}

/* Do the values of a FOR chunk fit their kind? The builder's do; others are harmless but
 * compare differently before and after they are cut to size. */
static bool values_fit(const struct enc_chunk *c)
{
    for (uint32_t i = 0; c->enc == ENC_FOR && i < c->n; i++) {
        struct enc_chunk all = *c;
        all.null_count = 0;
        struct datum d = enc_get(&all, i);
        if (datum_integer(&d) !=
            (int128)((uint128)c->base + bitpack_get(c->packed, c->n, c->width, i)))
            return false;
    }
    return true;
}

static void check_column(const struct enc_chunk *c, uint64_t *mask, uint64_t *scratch,
                         struct arena *arena)
{
    uint32_t n = c->n < 2048 ? c->n : 2048;
    void *data = arena_zalloc(arena, (size_t)n * phys_width[c->kind]);
    uint32_t first = c->n - n;
    enc_decode(c, first, NULL, n, data);
    uint64_t *valid = enc_validity(c, first, n, arena);
    struct datum some = datum_null((enum phys_kind)c->kind);
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = enc_get(c, first + i), flat = {.kind = c->kind, .dec_scale = c->dec_scale};
        assert(d.null == (valid && !bit_get(valid, i)));
        if (d.null)
            continue;
        memcpy(&flat.u, (char *)data + (size_t)i * phys_width[c->kind], phys_width[c->kind]);
        assert(datum_compare(&d, &flat) == 0);
        struct row_reference reference;
        assert(!sst_is_inherited(c, first + i, &d) || row_reference_read(&d, &reference));
        some = d;
    }
    if (some.null || c->blobs || !values_fit(c))
        return;
    for (uint8_t op = KV_EQ; op <= KV_IN; op++) {
        struct kv_test t = {.column_id = c->column_id, .op = op, .n_values = 1, .values = &some};
        struct enc_test prepared;
        enc_test_prepare(&prepared, &t, arena);
        memset(mask, 0xff, ((size_t)c->n + 63) / 64 * 8);
        enc_test_filter(&prepared, c, mask, scratch);
        for (uint32_t i = 0; i < n; i++) {
            struct datum d = enc_get(c, first + i);
            assert(bit_get(mask, first + i) == enc_test_match(&prepared, &d));
        }
    }
}

static void check_round_trip(enum sst_codec codec, const uint8_t *body, size_t len)
{
    struct sst_compressor c = {.codec = codec};
    const struct sst_piece pieces[] = {{0, (uint32_t)len / 3},
                                       {(uint32_t)len / 2, (uint32_t)len / 2}};
    struct buf out = {0};
    size_t again_len = 0;
    if (sst_compress(&c, body, len, pieces, 2, &out)) {
        uint8_t *again = sst_decompress(out.data, out.len, NULL, 0, &again_len);
        assert(again && again_len == len && out.len < len && memcmp(again, body, len) == 0);
        free(again);
        again = sst_decompress(out.data, out.len, pieces, 1, &again_len);
        assert(again && again_len == len - len / 3 && !memcmp(again, body + len / 3, again_len));
        free(again);
    } else {
        assert(out.len == 0);
    }
    buf_done(&out);
    sst_compressor_done(&c);
}

/* Destroys the block, which may be NULL. */
static void check_block(struct sst_block *b, const struct sst_key_schema *keys)
{
    if (b && b->n_rows <= ROWS_MAX) {
        struct arena arena;
        arena_init(&arena, NULL);
        uint64_t *mask = malloc(((size_t)b->n_rows + 63) / 64 * 8),
                 *scratch = malloc(((size_t)b->n_rows + 63) / 64 * 8);
        for (uint16_t i = 0; i < b->n_cols; i++)
            if (b->cols[i].enc && !b->cols[i].in_pages)
                check_column(&b->cols[i], mask, scratch, &arena);
        struct buf key = {0}, bytes = {0};
        sst_block_key(b, b->n_rows / 2, &key);
        struct sst_probe probe;
        sst_probe_init(&probe, keys, key.data, key.len, &arena);
        uint32_t at = sst_block_seek(b, 0, &probe, &bytes);
        assert(at <= b->n_rows);
        if (at < b->n_rows)
            assert(sst_block_key_end(b, at) > at && sst_block_key_start(b, at) <= at);
        buf_done(&key);
        buf_done(&bytes);
        free(mask);
        free(scratch);
        arena_done(&arena);
    }
    if (b)
        b->cached.destroy(&b->cached);
}

/* Loads the pages of a block from the end of the input, with checksums that match. */
static struct sst_block *load_pages(struct sst_block *b, const uint8_t *data, size_t size)
{
    const struct enc_chunk *c = b && b->n_pages ? sst_block_column(b, PAGED_COLUMN) : NULL;
    if (!c || !c->is_paged || b->n_rows > ROWS_MAX ||
        sst_pages_size(b) > size - 8 * (b->n_pages + (size_t)1))
        return b;
    const uint8_t *stored = data + size - 8 * (b->n_pages + (size_t)1) - sst_pages_size(b);
    struct buf pages = {0};
    for (uint32_t row = 0; row < b->n_rows; row++) {
        struct sst_page_slot slot = sst_pages_find(b, c, row);
        assert((uint64_t)slot.offset + slot.len <= slot.page_len);
        if (slot.page.offset != pages.len || slot.page.size < SST_BLOCK_HEADER_BYTES ||
            sst_block_size(load_le32(stored + pages.len + 4)) != slot.page.size)
            continue;
        buf_put(&pages, stored + pages.len,
                SST_BLOCK_HEADER_BYTES + load_le32(stored + pages.len + 4));
        sst_block_seal(&pages, slot.page.offset, SST_BLOCK_PAGE,
                       &(struct sst_place){.offset = slot.page.offset});
    }
    if (!sst_pages_load(b, pages.len == sst_pages_size(b) ? pages.data : stored,
                        (struct sst_place){0}, SST_ALL_COLUMNS)) {
        b->cached.destroy(&b->cached);
        b = NULL;
    }
    buf_done(&pages);
    return b;
}

static void check_body(const uint8_t *data, size_t size, const struct sst_key_schema *keys)
{
    (void)sst_bloom_may_have(data, size, 12345);
    struct sst_blob_ref ref;
    (void)sst_blob_ref_read(data, size, &ref);
    uint8_t *copy = malloc(size ? size : 1);
    memcpy(copy, data, size);
    check_block(load_pages(sst_block_parse(copy, size, copy, size, keys), data, size), keys);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t len = 0;
    struct err err;
    if (optimization_configure("omitted_column_bytes=8,value_page_bytes=300", &err))
        abort();
    struct sst_key_schema *keys = make_keys();
    uint8_t *body = sst_decompress(data, size, NULL, 0, &len);
    check_body(body ? body : data, body ? len : size, keys);
    check_block(sst_block_parse_compressed(data, size, keys, 0), keys);
    free(keys);
    check_round_trip(size % 2 ? SST_CODEC_LZ4 : SST_CODEC_ZSTD, data, size);
    free(body);
    return 0;
}

static void draw_column(struct prng *p, struct enc_build *b, uint32_t i)
{
    struct datum d = {.kind = b->kind, .dec_scale = -1};
    uint64_t r = b->column_id == 2 ? i / 3 : prng_below(p, 1u << prng_below(p, 20));
    d.null = b->column_id == 9 && prng_below(p, 5) == 0;
    if (b->column_id == PAGED_COLUMN) {
        uint32_t words[10] = {i};
        d.u.bytes = view_of(words, (uint32_t)(4 + r % 37));
        if (r % 97 == 96)
            enc_build_put_blob(b, words, ROW_REFERENCE_BYTES);
        else
            enc_build_put(b, &d);
        return;
    }
    if (b->kind == PHYS_BYTES)
        d.u.bytes = view_of("abcdefghijkl", (uint32_t)(r % 13));
    else if (b->kind == PHYS_INT32)
        d.u.i32 = (int32_t)r;
    else if (b->kind == PHYS_FLOAT64)
        d.u.f64 = (double)(r % 7);
    else
        d.u.i64 = (int64_t)r;
    enc_build_put(b, &d);
}

static void draw_body(struct prng *p, struct buf *out)
{
    static const struct {
        uint32_t id;
        uint8_t kind;
    } cols[COLS] = {{2, PHYS_INT32},
                    {5, PHYS_BYTES},
                    {9, PHYS_FLOAT64},
                    {PAGED_COLUMN, PHYS_BYTES},
                    {SST_COLUMN_TS, PHYS_INT64}};
    struct buf pages = {0}, directory = {0};
    uint32_t n = 1 + (uint32_t)prng_below(p, 300);
    memset(buf_extend(out, SST_DATA_HEADER_BYTES + COLS * SST_DIR_BYTES), 0,
           SST_DATA_HEADER_BYTES + COLS * SST_DIR_BYTES);
    store_le32(out->data, n);
    store_le16(out->data + 4, COLS);
    for (uint32_t c = 0; c < COLS; c++) {
        struct enc_build b;
        struct enc_dir dir;
        enc_build_init(&b, cols[c].id, cols[c].kind, -1);
        for (uint32_t i = 0; i < n; i++)
            draw_column(p, &b, i);
        enc_build_finish(&b, out, &dir);
        if (b.column_id == PAGED_COLUMN && dir.enc == ENC_PLAIN && prng_below(p, 4)) {
            struct sst_compressor codec = {.codec = (enum sst_codec)prng_below(p, 3)};
            enc_build_cut_heap(&b, out, &dir);
            sst_pages_write(&(const struct enc_build *){&b}, 1, &codec, (struct sst_place){0},
                            &pages, &directory);
            store_le16(out->data + 6, SST_FLAG_PAGED);
            sst_compressor_done(&codec);
        }
        enc_build_done(&b);
        uint8_t *at = out->data + SST_DATA_HEADER_BYTES + c * SST_DIR_BYTES;
        store_le32(at, dir.column_id);
        at[4] = dir.kind;
        at[5] = dir.enc;
        at[6] = dir.width;
        at[7] = dir.flags;
        store_le16(at + 8, (uint16_t)dir.dec_scale);
        store_le32(at + 12, dir.offset);
        store_le32(at + 16, dir.size_bytes);
        store_le32(at + 20, dir.null_count);
        store_le32(at + 24, dir.count);
    }
    buf_put(out, pages.data, pages.len);
    buf_put(out, directory.data, directory.len);
    buf_done(&pages);
    buf_done(&directory);
}

void fuzz_draw(struct prng *p, struct buf *out)
{
    struct sst_compressor c = {.codec = (enum sst_codec)prng_below(p, 3)};
    struct buf body = {0};
    draw_body(p, &body);
    uint32_t from = (uint32_t)prng_below(p, 64), len = (uint32_t)body.len - from;
    if (prng_below(p, 2)) { /* Leave the text column uncompressed. */
        from = load_le32(body.data + SST_DATA_HEADER_BYTES + (size_t)2 * SST_DIR_BYTES + 12);
        len = (uint32_t)body.len - from;
    }
    if (!sst_compress(&c, body.data, body.len, &(struct sst_piece){from, len}, 1, out))
        buf_put(out, body.data, body.len);
    buf_done(&body);
    sst_compressor_done(&c);
}
