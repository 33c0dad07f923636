#include "storage/sst/enc.h"

#include <assert.h>

#include "base/buf.h"
#include "base/encoding/key.h"
#include "base/simd/simd.h"
#include "storage/sst/bitpack.h"

static size_t pad8(size_t n)
{
    return (n + 7) & ~(size_t)7;
}

static int128 load_int128(const uint8_t *at)
{
    return (int128)((uint128)load_le64(at + 8) << 64 | load_le64(at));
}

struct datum enc_integer_datum(uint8_t kind, int16_t dec_scale, int128 v)
{
    struct datum d = {.kind = kind, .dec_scale = dec_scale};
    switch ((enum phys_kind)kind) {
    case PHYS_BOOL:
        d.u.b = v != 0;
        break;
    case PHYS_INT16:
        d.u.i16 = (int16_t)v;
        break;
    case PHYS_INT32:
        d.u.i32 = (int32_t)v;
        break;
    case PHYS_INT64:
        d.u.i64 = (int64_t)v;
        break;
    default:
        d.u.i128 = v;
        break;
    }
    return d;
}

/* ---- opening: every check that reading relies on ---- */

static bool open_const(struct enc_chunk *c, const uint8_t *at, size_t left)
{
    if (c->null_count == c->n)
        return true;
    c->values = at;
    c->values_bytes = (uint32_t)left;
    if (c->kind == PHYS_BYTES) {
        if (c->count > left)
            return false;
        c->values_bytes = c->count;
        return true;
    }
    if (left < 16)
        return false;
    c->base = load_int128(at);
    return true;
}

static bool open_for(struct enc_chunk *c, const uint8_t *at, size_t left)
{
    if (!phys_is_integer(c->kind) || !bitpack_width_is_valid(c->width) || left < 16 ||
        left - 16 < bitpack_size(c->n, c->width))
        return false;
    c->base = load_int128(at);
    c->packed = at + 16;
    return true;
}

static bool open_rle(struct enc_chunk *c, const uint8_t *at, size_t left)
{
    if (c->kind == PHYS_BYTES || c->kind == PHYS_INT128 || c->count == 0 || c->count > c->n)
        return false;
    size_t ends = pad8((size_t)c->count * 4);
    if (left < ends + (size_t)c->count * 8)
        return false;
    c->ends = (const uint32_t *)(const void *)at;
    c->values = at + ends;
    uint32_t before = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        if (c->ends[i] <= before)
            return false;
        before = c->ends[i];
    }
    return before == c->n;
}

static bool check_codes(const struct enc_chunk *c)
{
    if (c->count >= (uint64_t)1 << c->width)
        return true;
    uint32_t group[BITPACK_GROUP];
    for (uint32_t g = 0; g * BITPACK_GROUP < c->n; g++) {
        uint32_t left = c->n - g * BITPACK_GROUP;
        bitpack_unpack_group32(c->packed, c->n, c->width, g, group);
        for (uint32_t k = 0; k < (left < BITPACK_GROUP ? left : BITPACK_GROUP); k++)
            if (group[k] >= c->count)
                return false;
    }
    return true;
}

static bool open_dict(struct enc_chunk *c, const uint8_t *at, size_t left)
{
    if (c->count == 0 || c->count > 65536 || c->width < 1 || c->width > 16)
        return false;
    size_t used;
    if (c->kind == PHYS_BYTES) {
        size_t offsets = pad8(((size_t)c->count + 1) * 4);
        if (left < offsets)
            return false;
        c->ends = (const uint32_t *)(const void *)at;
        for (uint32_t i = 0; i < c->count; i++)
            if (c->ends[i] > c->ends[i + 1])
                return false;
        c->values = at + offsets;
        c->values_bytes = c->ends[c->count];
        used = offsets + pad8(c->values_bytes);
        if (c->ends[0] != 0)
            return false;
    } else {
        c->values = at;
        used = (size_t)c->count * (c->kind == PHYS_INT128 ? 16 : 8);
    }
    if (left < used || left - used < bitpack_size(c->n, c->width))
        return false;
    c->packed = at + used;
    return check_codes(c);
}

/* End offsets of a PLAIN BYTES chunk must rise and stay in the heap. */
static bool check_ends(const struct enc_chunk *c)
{
    uint64_t group[BITPACK_GROUP], before = 0;
    for (uint32_t g = 0; g * BITPACK_GROUP < c->n; g++) {
        uint32_t left = c->n - g * BITPACK_GROUP;
        bitpack_unpack_group(c->packed, c->n, c->width, g, group);
        for (uint32_t k = 0; k < (left < BITPACK_GROUP ? left : BITPACK_GROUP); k++) {
            if (group[k] < before)
                return false;
            before = group[k];
        }
    }
    return before <= c->values_bytes;
}

static bool open_plain(struct enc_chunk *c, const uint8_t *at, size_t left, bool has_blobs)
{
    if (c->kind != PHYS_BYTES) {
        c->values = at;
        return !has_blobs && left >= (size_t)c->n * phys_width[c->kind];
    }
    size_t words = (size_t)(c->n + 63) / 64 * 8;
    if (has_blobs) {
        if (left < words)
            return false;
        c->blobs = (const uint64_t *)(const void *)at;
        at += words;
        left -= words;
    }
    if (c->width == 0) {
        c->values = at;
        c->values_bytes = c->in_pages ? UINT32_MAX : (uint32_t)left;
        return (uint64_t)c->n * c->count <= c->values_bytes;
    }
    size_t packed = pad8(bitpack_size(c->n, c->width));
    if (!bitpack_width_is_valid(c->width) || c->width > 32 || left < packed)
        return false;
    c->packed = at;
    c->values = at + packed;
    c->values_bytes = c->in_pages ? UINT32_MAX : (uint32_t)(left - packed);
    return check_ends(c);
}

bool enc_open(struct enc_chunk *c, const struct enc_dir *dir, const uint8_t *data, uint32_t n)
{
    if (dir->kind < PHYS_BOOL || dir->kind >= PHYS_KIND_COUNT || dir->null_count > n || n == 0)
        return false;
    *c = (struct enc_chunk){.column_id = dir->column_id,
                            .kind = dir->kind,
                            .enc = dir->enc,
                            .width = dir->width,
                            .dec_scale = dir->dec_scale,
                            .n = n,
                            .null_count = dir->null_count,
                            .count = dir->count};
    const uint8_t *at = data;
    size_t left = dir->size_bytes;
    if (dir->null_count && dir->null_count < n) {
        size_t words = (size_t)(n + 63) / 64 * 8;
        if (left < words)
            return false;
        c->valid = (const uint64_t *)(const void *)at;
        at += words;
        left -= words;
    }
    bool blobs = (dir->flags & ENC_FLAG_BLOBS) != 0;
    c->in_pages = c->is_paged = (dir->flags & ENC_FLAG_PAGED) != 0;
    if ((blobs || c->in_pages) && (dir->enc != ENC_PLAIN || dir->kind != PHYS_BYTES))
        return false;
    if (dir->null_count == n && dir->enc != ENC_CONST)
        return false;
    switch ((enum enc_kind)dir->enc) {
    case ENC_CONST:
        return open_const(c, at, left);
    case ENC_FOR:
        return open_for(c, at, left);
    case ENC_RLE:
        return open_rle(c, at, left);
    case ENC_DICT:
        return open_dict(c, at, left);
    case ENC_PLAIN:
        if (!open_plain(c, at, left, blobs))
            return false;
        if (c->in_pages) {
            c->values = NULL;
            c->values_bytes = enc_heap_offset(c, n);
        }
        return true;
    }
    return false;
}

/* ---- one value ---- */

static uint32_t find_run(const struct enc_chunk *c, uint32_t row)
{
    uint32_t lo = 0, hi = c->count - 1;
    while (lo < hi) {
        uint32_t mid = lo + (hi - lo) / 2;
        if (c->ends[mid] > row)
            hi = mid;
        else
            lo = mid + 1;
    }
    return lo;
}

/* A fixed-width value stored in 8 (INT128: 16) bytes. */
static struct datum load_wide(const struct enc_chunk *c, const uint8_t *at)
{
    struct datum d = {.kind = c->kind, .dec_scale = c->dec_scale};
    uint64_t bits = load_le64(at);
    if (c->kind == PHYS_FLOAT64) {
        memcpy(&d.u.f64, &bits, 8);
    } else if (c->kind == PHYS_FLOAT32) {
        uint32_t half = (uint32_t)bits;
        memcpy(&d.u.f32, &half, 4);
    } else {
        return enc_integer_datum(c->kind, c->dec_scale,
                                 c->kind == PHYS_INT128 ? load_int128(at) : (int64_t)bits);
    }
    return d;
}

static struct datum bytes_datum(const struct enc_chunk *c, uint32_t from, uint32_t to)
{
    struct datum d = {.kind = PHYS_BYTES, .dec_scale = c->dec_scale};
    d.u.bytes = view_of(c->values + from, to - from);
    return d;
}

static struct datum get_plain(const struct enc_chunk *c, uint32_t row)
{
    if (c->kind == PHYS_BYTES) {
        assert(!c->in_pages);
        if (c->width == 0)
            return bytes_datum(c, row * c->count, (row + 1) * c->count);
        uint64_t from = row ? bitpack_get(c->packed, c->n, c->width, row - 1) : 0;
        uint64_t to = bitpack_get(c->packed, c->n, c->width, row);
        return bytes_datum(c, (uint32_t)from, (uint32_t)to);
    }
    struct datum d = {.kind = c->kind, .dec_scale = c->dec_scale};
    memcpy(&d.u, c->values + (size_t)row * phys_width[c->kind], phys_width[c->kind]);
    return d;
}

uint32_t enc_code(const struct enc_chunk *c, uint32_t row)
{
    return (uint32_t)bitpack_get(c->packed, c->n, c->width, row);
}

struct datum enc_entry(const struct enc_chunk *c, uint32_t i)
{
    if (c->kind == PHYS_BYTES)
        return bytes_datum(c, c->ends[i], c->ends[i + 1]);
    return load_wide(c, c->values + (size_t)i * (c->kind == PHYS_INT128 ? 16 : 8));
}

static struct datum get_const(const struct enc_chunk *c)
{
    if (c->kind == PHYS_BYTES)
        return bytes_datum(c, 0, c->values_bytes);
    if (phys_is_integer(c->kind))
        return enc_integer_datum(c->kind, c->dec_scale, c->base);
    return load_wide(c, c->values);
}

struct datum enc_get(const struct enc_chunk *c, uint32_t row)
{
    if (enc_is_null(c, row))
        return (struct datum){.kind = c->kind, .null = true, .dec_scale = c->dec_scale};
    switch ((enum enc_kind)c->enc) {
    case ENC_CONST:
        return get_const(c);
    case ENC_FOR: {
        uint64_t off = bitpack_get(c->packed, c->n, c->width, row);
        return enc_integer_datum(c->kind, c->dec_scale, (int128)((uint128)c->base + off));
    }
    case ENC_RLE:
        return load_wide(c, c->values + (size_t)find_run(c, row) * 8);
    case ENC_DICT:
        return enc_entry(c, enc_code(c, row));
    case ENC_PLAIN:
        break;
    }
    return get_plain(c, row);
}

/* ---- many values ---- */

static void put_datum(void *data, uint32_t at, const struct datum *d)
{
    uint32_t width = phys_width[d->kind];
    memcpy((char *)data + (size_t)at * width, &d->u, width);
}

/* out[k] = base + packed[k] for `count` values, in the kind's width. */
static void widen(uint8_t kind, int128 base, const uint64_t *off, uint32_t count, void *out)
{
    int64_t b = (int64_t)base;
    switch ((enum phys_kind)kind) {
    case PHYS_BOOL:
        for (uint32_t k = 0; k < count; k++)
            ((uint8_t *)out)[k] = (uint8_t)((uint64_t)b + off[k]);
        break;
    case PHYS_INT16:
        for (uint32_t k = 0; k < count; k++)
            ((int16_t *)out)[k] = (int16_t)((uint64_t)b + off[k]);
        break;
    case PHYS_INT32:
        for (uint32_t k = 0; k < count; k++)
            ((int32_t *)out)[k] = (int32_t)((uint64_t)b + off[k]);
        break;
    case PHYS_INT64:
        for (uint32_t k = 0; k < count; k++)
            ((int64_t *)out)[k] = (int64_t)((uint64_t)b + off[k]);
        break;
    default:
        for (uint32_t k = 0; k < count; k++)
            ((int128 *)out)[k] = (int128)((uint128)base + off[k]);
        break;
    }
}

#define INLINED static inline __attribute__((always_inline))

/* Builds the view of a string in two registers. Where the heap continues for long enough, no branch
 * depends on the string's length. */
INLINED void put_view(const uint8_t *heap, size_t heap_bytes, size_t from, uint32_t len,
                      struct bytes_view *out)
{
    static const uint8_t masks[2 * VIEW_INLINE] = {255, 255, 255, 255, 255, 255,
                                                   255, 255, 255, 255, 255, 255};
    const uint8_t *text = heap + from;
    if (__BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__ || from + VIEW_INLINE > heap_bytes) {
        *out = view_of(text, len);
        return;
    }
    uint64_t is_inline = -(uint64_t)(len <= VIEW_INLINE);
    const uint8_t *mask = masks + ((VIEW_INLINE - len) & is_inline);
    uint64_t rest = load_le64(text + 4) & load_le64(mask + 4);
    store_le64((uint8_t *)out, len | (uint64_t)(load_le32(text) & load_le32(mask)) << 32);
    store_le64((uint8_t *)out + 8, (rest & is_inline) | ((uintptr_t)text & ~is_inline));
}

/* String k lies between offsets[k] and offsets[k + 1] of the heap. */
static void put_views(const struct enc_chunk *c, const uint32_t *offsets, uint32_t n,
                      struct bytes_view *out)
{
    enum { AHEAD = 32 };
    const uint8_t *heap = c->values;
    size_t heap_bytes = c->values_bytes;
    for (size_t k = 0; k < AHEAD && k < n; k++)
        __builtin_prefetch(heap + offsets[k]);
    for (size_t k = 0; k < n; k++) {
        if (k + AHEAD < n)
            __builtin_prefetch(heap + offsets[k + AHEAD]);
        put_view(heap, heap_bytes, offsets[k], offsets[k + 1] - offsets[k], &out[k]);
    }
}

void enc_decode_entries(const struct enc_chunk *c, struct bytes_view *entries)
{
    put_views(c, c->ends, c->count, entries);
}

/* 2, 4 or 8: its values are that many low bytes of what RLE and DICT store; else 0. */
static size_t word_width(const struct enc_chunk *c)
{
    return phys_width[c->kind] >= 2 && phys_width[c->kind] <= 8 ? phys_width[c->kind] : 0;
}

/* Calls an inlined function with the chunk's word width as a constant last argument. */
#define WITH_WORD_WIDTH(c, function, ...)                                                          \
    (word_width(c) == 2   ? function(__VA_ARGS__, 2)                                               \
     : word_width(c) == 4 ? function(__VA_ARGS__, 4)                                               \
                          : function(__VA_ARGS__, 8))

INLINED void put_word(void *data, size_t at, uint64_t word, size_t width)
{
    if (width == 2)
        ((uint16_t *)data)[at] = (uint16_t)word;
    else if (width == 4)
        ((uint32_t *)data)[at] = (uint32_t)word;
    else
        ((uint64_t *)data)[at] = word;
}

/* Stores base + the packed value of each row as an integer of `width` bytes. */
static void decode_packed(const struct enc_chunk *c, uint32_t first, uint32_t n, int64_t base,
                          size_t width, void *data)
{
    uint32_t offsets[BITPACK_STEP];
    for (uint32_t done = 0; done < n; done += BITPACK_STEP) {
        uint32_t count = bitpack_step(n - done);
        bitpack_unpack_rows(c->packed, c->n, c->width, first + done, count, offsets);
        simd_integers(width)->add_base(offsets, count, base, (char *)data + done * width);
    }
}

static void decode_for(const struct enc_chunk *c, uint32_t first, uint32_t n, void *data)
{
    size_t width = phys_width[c->kind];
    if (c->width <= 32 && word_width(c)) {
        decode_packed(c, first, n, (int64_t)c->base, width, data);
        return;
    }
    uint64_t wide[BITPACK_GROUP];
    for (uint32_t done = 0; done < n;) {
        uint32_t row = first + done, skip = row % BITPACK_GROUP;
        uint32_t count = BITPACK_GROUP - skip < n - done ? BITPACK_GROUP - skip : n - done;
        bitpack_unpack_group(c->packed, c->n, c->width, row / BITPACK_GROUP, wide);
        widen(c->kind, c->base, wide + skip, count, (char *)data + done * width);
        done += count;
    }
}

/* Short runs are written too long, without asking: the next one overwrites the rest. */
INLINED void decode_word_runs(const struct enc_chunk *c, uint32_t first, uint32_t n, void *data,
                              size_t width)
{
    size_t at_once = 64 / width;
    const uint8_t *values = c->values;
    const uint32_t *ends = c->ends;
    for (size_t k = 0, run = find_run(c, first); k < n; run++) {
        uint64_t word = load_le64(values + run * 8);
        size_t end = ends[run] - first < n ? ends[run] - first : n;
        for (; k < end && k + at_once <= n; k += at_once)
#pragma GCC unroll 32
            for (size_t i = 0; i < at_once; i++)
                put_word((char *)data + k * width, i, word, width);
        for (; k < end; k++)
            put_word(data, k, word, width);
        k = end;
    }
}

static void decode_rle(const struct enc_chunk *c, uint32_t first, uint32_t n, void *data)
{
    if (word_width(c)) {
        WITH_WORD_WIDTH(c, decode_word_runs, c, first, n, data);
        return;
    }
    uint32_t run = find_run(c, first);
    for (uint32_t k = 0; k < n; run++) {
        struct datum d = load_wide(c, c->values + (size_t)run * 8);
        for (; k < n && first + k < c->ends[run]; k++)
            put_datum(data, k, &d);
    }
}

void enc_decode_codes(const struct enc_chunk *c, uint32_t first, uint32_t n, uint16_t *codes)
{
    decode_packed(c, first, n, 0, sizeof *codes, codes);
}

INLINED void put_entries(const uint8_t *values, const uint32_t *codes, uint32_t n, void *data,
                         size_t width)
{
#pragma GCC unroll 4
    for (uint32_t k = 0; k < n; k++)
        put_word(data, k, load_le64(values + (size_t)codes[k] * 8), width);
}

INLINED void put_entry_view(const struct enc_chunk *c, size_t code, struct bytes_view *out)
{
    put_view(c->values, c->values_bytes, c->ends[code], c->ends[code + 1] - c->ends[code], out);
}

static void decode_dict(const struct enc_chunk *c, uint32_t first, uint32_t n, void *data)
{
    uint32_t codes[BITPACK_STEP];
    for (uint32_t done = 0; done < n; done += BITPACK_STEP) {
        uint32_t count = bitpack_step(n - done);
        void *out = (char *)data + (size_t)done * phys_width[c->kind];
        bitpack_unpack_rows(c->packed, c->n, c->width, first + done, count, codes);
        if (word_width(c)) {
            WITH_WORD_WIDTH(c, put_entries, c->values, codes, count, out);
        } else if (c->kind == PHYS_BYTES) {
            for (uint32_t k = 0; k < count; k++)
                put_entry_view(c, codes[k], (struct bytes_view *)out + k);
        } else {
            for (uint32_t k = 0; k < count; k++) {
                struct datum d = enc_entry(c, codes[k]);
                put_datum(out, k, &d);
            }
        }
    }
}

/* Returns the offset in the heap at which a row of a PLAIN chunk of strings starts. */
INLINED uint32_t string_start(const struct enc_chunk *c, uint32_t row)
{
    return c->width && row ? (uint32_t)bitpack_get(c->packed, c->n, c->width, row - 1)
                           : row * c->count;
}

uint32_t enc_heap_offset(const struct enc_chunk *c, uint32_t row)
{
    return string_start(c, row);
}

static void decode_plain_bytes(const struct enc_chunk *c, uint32_t first, uint32_t n, void *data)
{
    uint32_t offsets[BITPACK_STEP + 1];
    for (uint32_t done = 0; done < n; done += BITPACK_STEP) {
        uint32_t count = bitpack_step(n - done);
        offsets[0] = string_start(c, first + done);
        if (c->width)
            bitpack_unpack_rows(c->packed, c->n, c->width, first + done, count, offsets + 1);
        else
            for (uint32_t k = 1; k <= count; k++)
                offsets[k] = offsets[0] + k * c->count;
        put_views(c, offsets, count, (struct bytes_view *)data + done);
    }
}

static void decode_const(const struct enc_chunk *c, uint32_t n, void *data)
{
    if (c->null_count == c->n) {
        memset(data, 0, (size_t)n * phys_width[c->kind]);
        return;
    }
    struct datum d = get_const(c);
    for (uint32_t k = 0; k < n; k++)
        put_datum(data, k, &d);
}

static void decode_range(const struct enc_chunk *c, uint32_t first, uint32_t n, void *data)
{
    switch ((enum enc_kind)c->enc) {
    case ENC_CONST:
        decode_const(c, n, data);
        return;
    case ENC_FOR:
        decode_for(c, first, n, data);
        return;
    case ENC_RLE:
        decode_rle(c, first, n, data);
        return;
    case ENC_DICT:
        decode_dict(c, first, n, data);
        return;
    case ENC_PLAIN:
        break;
    }
    if (c->kind == PHYS_BYTES)
        decode_plain_bytes(c, first, n, data);
    else
        memcpy(data, c->values + (size_t)first * phys_width[c->kind],
               (size_t)n * phys_width[c->kind]);
}

/* Its rows are packed words: offsets, or codes of values. */
static bool has_packed_words(const struct enc_chunk *c)
{
    return word_width(c) && (c->enc == ENC_DICT || c->enc == ENC_FOR);
}

INLINED uint64_t packed_word(const struct enc_chunk *c, uint32_t row)
{
    uint64_t packed = bitpack_get(c->packed, c->n, c->width, row);
    return c->enc == ENC_FOR ? (uint64_t)c->base + packed : load_le64(c->values + packed * 8);
}

/* The chunk comes by value, so that its fields stay in registers. */
INLINED void pick_words(struct enc_chunk c, uint32_t first, const uint16_t *sel, uint32_t n,
                        void *data, size_t width)
{
    for (uint32_t i = 0; i < n; i++)
        put_word(data, sel[i], packed_word(&c, first + sel[i]), width);
}

static void pick_strings(struct enc_chunk c, uint32_t first, const uint16_t *sel, uint32_t n,
                         struct bytes_view *out)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = first + sel[i];
        if (c.enc == ENC_DICT) {
            put_entry_view(&c, bitpack_get(c.packed, c.n, c.width, row), &out[sel[i]]);
        } else {
            uint32_t from = string_start(&c, row);
            put_view(c.values, c.values_bytes, from, string_start(&c, row + 1) - from,
                     &out[sel[i]]);
        }
    }
}

INLINED void gather_words(struct enc_chunk c, const uint32_t *rows, uint32_t n, void *data,
                          size_t width)
{
    for (uint32_t i = 0; i < n; i++)
        put_word(data, i, packed_word(&c, rows[i]), width);
}

void enc_gather(const struct enc_chunk *c, const uint32_t *rows, uint32_t n, void *data)
{
    if (has_packed_words(c)) {
        WITH_WORD_WIDTH(c, gather_words, *c, rows, n, data);
        return;
    }
    /* A view copies the start of its string, so each row would wait for memory in turn. */
    for (uint32_t i = 1; c->kind == PHYS_BYTES && c->enc == ENC_PLAIN && i < n; i++) {
        __builtin_prefetch(c->values + string_start(c, rows[i]));
        __builtin_prefetch(c->values + string_start(c, rows[i] + 1));
    }
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = enc_get(c, rows[i]);
        put_datum(data, i, &d);
    }
}

void enc_prefetch(const struct enc_chunk *c, uint32_t row)
{
    if (c->enc == ENC_RLE)
        __builtin_prefetch(c->ends + (uint64_t)row * c->count / c->n);
    else if (c->packed) /* a group of them is a few lines: this one, or the one beside it */
        __builtin_prefetch(c->packed + (size_t)row * c->width / 8);
}

/* Over the runs, not the rows. A block that was looked up lies in no cache of the CPU: the lines
 * that the next steps may need are asked for together. */
static void narrow_runs(const struct enc_chunk *c, int64_t value, uint32_t *from, uint32_t *to)
{
    uint32_t lo = *from ? find_run(c, *from) : 0;
    uint32_t end = *to < c->n ? find_run(c, *to - 1) + 1 : c->count;
    for (uint32_t hi = end, step = 0; lo < hi; step++) {
        for (size_t k = 1; step % 3 == 0 && hi - lo > 16 && k < 8; k++)
            __builtin_prefetch(c->values + (lo + (hi - lo) * k / 8) * 8);
        uint32_t mid = lo + (hi - lo) / 2;
        if (step == 5)
            __builtin_prefetch(c->ends + mid);
        bool less = (int64_t)load_le64(c->values + (size_t)mid * 8) < value;
        lo = less ? mid + 1 : lo;
        hi = less ? hi : mid;
    }
    uint32_t first = lo ? c->ends[lo - 1] : 0, last = first;
    for (; lo < end && (int64_t)load_le64(c->values + (size_t)lo * 8) == value; lo++)
        last = c->ends[lo];
    *from = first < *from ? *from : first > *to ? *to : first;
    *to = last < *from ? *from : last > *to ? *to : last;
}

static int64_t get_integer(const struct enc_chunk *c, uint32_t row)
{
    struct datum d = enc_get(c, row);
    return (int64_t)datum_integer(&d);
}

/* The first row whose value is greater, or with `or_equal` not less. */
static uint32_t seek_row(const struct enc_chunk *c, int64_t value, bool or_equal, uint32_t from,
                         uint32_t to)
{
    bool packed = c->enc == ENC_FOR || c->enc == ENC_DICT;
    for (uint32_t step = 0; from < to; step++) {
        for (uint32_t k = 1; packed && step % 3 == 0 && to - from > 32 && k < 8; k++)
            enc_prefetch(c, from + (to - from) * k / 8);
        uint32_t mid = from + (to - from) / 2;
        int64_t there = packed ? (int64_t)packed_word(c, mid) : get_integer(c, mid);
        bool before = or_equal ? there < value : there <= value;
        from = before ? mid + 1 : from;
        to = before ? to : mid;
    }
    return from;
}

#define SIGN_BIT (UINT64_C(1) << 63)

/* Returns a word that orders like the row: a packed integer, or the start of a string. */
INLINED uint64_t ordered_word(const struct enc_chunk *c, uint32_t row)
{
    return c->kind == PHYS_BYTES ? load_be64(c->values + (size_t)row * c->count)
                                 : packed_word(c, row) ^ SIGN_BIT;
}

/* Serial numbers and UUIDs are spread evenly, so a value predicts its row. This moves *from and *to
 * close to the first row that is not less than the value, whose ordered word is `wanted`. */
static void narrow_by_guess(const struct enc_chunk *c, uint64_t wanted, uint32_t *from,
                            uint32_t *to)
{
    enum { ROWS_MIN = 32, GUESSES = 2 };
    if (*to - *from < ROWS_MIN)
        return;
    uint64_t word = ordered_word(c, *from), last = ordered_word(c, *to - 1);
    if (wanted <= word || wanted >= last)
        return;
    double rows_per_unit = (double)(*to - 1 - *from) / (double)(last - word);
    uint64_t first = word;
    uint32_t row = *from;
    for (int i = 0; i < GUESSES && word != wanted; i++) {
        double guess = row + (double)(int64_t)(wanted - word) * rows_per_unit;
        row = guess <= *from ? *from : guess >= *to - 1 ? *to - 1 : (uint32_t)guess;
        word = ordered_word(c, row);
        if (word > first) /* Values such as row IDs come in dense runs with gaps between them. */
            rows_per_unit = (double)(row - *from) / (double)(word - first);
    }
    /* A string with an equal word may be on either side, so each side is searched by itself. */
    for (uint32_t step = 1; step <= row - *from && word >= wanted; step *= 4) {
        if (ordered_word(c, row - step) < wanted)
            *from = row - step + 1;
    }
    for (uint32_t step = 1; step < *to - row && word <= wanted; step *= 4) {
        if (ordered_word(c, row + step) > wanted)
            *to = row + step;
    }
    *from = word < wanted ? row + 1 : *from;
    *to = word > wanted ? row : *to;
}

void enc_narrow(const struct enc_chunk *c, int64_t value, uint32_t *from, uint32_t *to)
{
    enum { NEAR_ROWS = 4 }; /* where the value mostly ends */
    if (c->enc == ENC_RLE && *from < *to) {
        narrow_runs(c, value, from, to);
        return;
    }
    uint32_t bound = *to;
    if (c->enc == ENC_FOR || c->enc == ENC_DICT)
        narrow_by_guess(c, (uint64_t)value ^ SIGN_BIT, from, &bound);
    *from = seek_row(c, value, true, *from, bound);
    uint32_t near = *to - *from < NEAR_ROWS ? *to : *from + NEAR_ROWS;
    near = bound < *to && bound >= *from ? bound + 1 : near;
    uint32_t end = seek_row(c, value, false, *from, near);
    *to = end < near ? end : seek_row(c, value, false, near, *to);
}

INLINED int compare_string(const struct enc_chunk *c, uint32_t row, const struct bytes_view *value)
{
    uint32_t start = string_start(c, row), len = string_start(c, row + 1) - start;
    if (len >= 8 && value->len >= 8) {
        uint64_t ours = load_be64(c->values + start), theirs = load_be64(view_data(value));
        if (ours != theirs)
            return (ours > theirs) - (ours < theirs);
    }
    return key_compare(c->values + start, len, view_data(value), value->len);
}

/* Returns the first row for which compare_string gives at least `order`, which is 0 or 1. */
static uint32_t seek_string(const struct enc_chunk *c, const struct bytes_view *value, int order,
                            uint32_t from, uint32_t to)
{
    while (from < to) {
        uint32_t mid = from + (to - from) / 2;
        bool before = compare_string(c, mid, value) < order;
        from = before ? mid + 1 : from;
        to = before ? to : mid;
    }
    return from;
}

void enc_narrow_bytes(const struct enc_chunk *c, const struct bytes_view *value, uint32_t *from,
                      uint32_t *to)
{
    uint32_t bound = *to;
    if (!c->width && c->count >= 8 && value->len >= 8)
        narrow_by_guess(c, load_be64(view_data(value)), from, &bound);
    *from = seek_string(c, value, 0, *from, bound);
    uint32_t near = *to - *from < 2 ? *to : *from + 2;
    uint32_t end = seek_string(c, value, 1, *from, near);
    *to = end < near ? end : seek_string(c, value, 1, near, *to);
}

/* Returns how many consecutive rows are decoded in the time that picking one row takes. */
static uint32_t rows_per_pick(const struct enc_chunk *c)
{
    if (!word_width(c) || c->width > 32)
        return 2;
    return c->enc == ENC_RLE ? 64 : c->enc == ENC_DICT ? 8 : 24;
}

void enc_decode(const struct enc_chunk *c, uint32_t first, const uint16_t *sel, uint32_t n,
                void *data)
{
    assert(!c->in_pages);
    if (n == 0)
        return;
    if (!sel) {
        decode_range(c, first, n, data);
        return;
    }
    uint32_t last = sel[n - 1];
    /* Dense enough: whole groups are cheaper than picking. */
    if ((n - 1) * rows_per_pick(c) > last - sel[0]) {
        decode_range(c, first + sel[0], last - sel[0] + 1u,
                     (char *)data + (size_t)sel[0] * phys_width[c->kind]);
        return;
    }
    for (uint32_t i = 0; c->packed && i < n; i++)
        __builtin_prefetch(c->packed + (size_t)(first + sel[i]) * c->width / 8);
    if (has_packed_words(c)) {
        WITH_WORD_WIDTH(c, pick_words, *c, first, sel, n, data);
        return;
    }
    if (c->kind == PHYS_BYTES && c->enc != ENC_CONST) {
        pick_strings(*c, first, sel, n, data);
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = enc_get(c, first + sel[i]);
        if (!d.null)
            put_datum(data, sel[i], &d);
    }
}

void bits_copy(uint64_t *out, const uint64_t *bits, uint32_t first, uint32_t n, size_t have)
{
    uint32_t shift = first % 64;
    for (size_t w = 0; w < (n + 63) / 64; w++) {
        size_t at = first / 64 + w;
        out[w] = at < have ? bits[at] >> shift : 0;
        if (shift && at + 1 < have)
            out[w] |= bits[at + 1] << (64 - shift);
    }
}

uint64_t *enc_validity(const struct enc_chunk *c, uint32_t first, uint32_t n, struct arena *arena)
{
    if (c->null_count == 0)
        return NULL;
    size_t words = (n + 63) / 64;
    uint64_t *out = arena_zalloc(arena, words * 8);
    if (c->null_count < c->n)
        bits_copy(out, c->valid, first, n, (c->n + 63) / 64);
    return out;
}
