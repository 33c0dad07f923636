#include "executor/rows/batch_codec.h"

#include <string.h>

#include "base/mem_tag.h"
#include "base/runtime/compute.h"
#include "base/simd/simd.h"
#include "executor/rows/vector.h"

enum { COLUMN_CONST = 1, COLUMN_NULLS = 2, COLUMN_PACKED = 4, PART_BYTES = 1024 * 1024 };
enum { PACKED_ROWS_MIN = 8 };

#define INLINED static inline __attribute__((always_inline))

static bool may_pack(uint8_t kind)
{
    return kind == PHYS_INT32 || kind == PHYS_INT64;
}

INLINED int64_t integer_at(const void *data, uint32_t row, size_t width)
{
    return width == 4 ? ((const int32_t *)data)[row] : ((const int64_t *)data)[row];
}

/* Writes each value's distance from the minimum in as few bytes as the largest distance needs. */
INLINED void put_packed(struct buf *out, const struct vec *v, const uint16_t *sel, uint32_t n,
                        size_t width)
{
    int64_t selected[BATCH_ROWS], min = INT64_MAX, max = INT64_MIN;
    const void *data = sel ? selected : v->data;
    const uint64_t *valid = v->valid;
    if (sel)
        values_select(selected, v->data, width, sel, n);
    if (!valid)
        simd_integers(width)->extend_bounds(data, n, &min, &max);
    for (uint32_t i = 0; valid && i < n; i++) {
        int64_t value = integer_at(data, i, width);
        if (!bit_get(valid, sel ? sel[i] : i))
            continue;
        min = value < min ? value : min;
        max = value > max ? value : max;
    }
    uint64_t range = min < max ? (uint64_t)max - (uint64_t)min : 0;
    size_t bytes = range ? 8 - (size_t)__builtin_clzll(range) / 8 : 0;
    buf_put_le64(out, (uint64_t)min);
    buf_put_u8(out, (uint8_t)bytes);
    uint8_t *to = buf_extend(out, n * bytes + 8);
    for (uint32_t i = 0; i < n; i++, to += bytes)
        store_le64(to, (uint64_t)integer_at(data, i, width) - (uint64_t)min);
    out->len -= 8;
}

static void put_strings(struct buf *out, const struct vec *v, const uint16_t *sel, uint32_t n)
{
    enum { ONE_BYTE_LENGTH_MAX = 127 };
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        const struct bytes_view *view = &((const struct bytes_view *)v->data)[row];
        if (v->valid && !bit_get(v->valid, row)) {
            buf_put_u8(out, 0);
        } else if (view->len <= VIEW_INLINE) {
            uint8_t *to = buf_extend(out, 1 + VIEW_INLINE);
            to[0] = (uint8_t)view->len;
            memcpy(to + 1, view->inl, VIEW_INLINE);
            out->len -= VIEW_INLINE - view->len;
        } else if (view->len <= ONE_BYTE_LENGTH_MAX) {
            uint8_t *to = buf_extend(out, 1 + view->len);
            to[0] = (uint8_t)view->len;
            memcpy(to + 1, view->ptr, view->len);
        } else {
            buf_put_varint(out, view->len);
            uint8_t *to = buf_extend(out, view->len);
            if (view->len >= BUF_LONG) /* The copy gives way before the caller can charge it. */
                mem_tag_buf(BUDGET_STATEMENTS, out);
            compute_copy(to, view->ptr, view->len);
            compute_tick(COMPUTE_BYTES(view->len));
        }
    }
}

static void put_values(struct buf *out, const struct vec *v, const uint16_t *sel, uint32_t n,
                       bool packs)
{
    size_t width = phys_width[v->kind];
    if (v->kind == PHYS_BYTES) {
        put_strings(out, v, sel, n);
    } else if (packs && width == 4) {
        put_packed(out, v, sel, n, 4);
    } else if (packs) {
        put_packed(out, v, sel, n, 8);
    } else if (!sel) {
        buf_put(out, v->data, n * width);
    } else {
        uint8_t *to = buf_extend(out, n * width);
        for (uint32_t i = 0; i < n; i++)
            memcpy(to + i * width, (const char *)v->data + sel[i] * width, width);
    }
}

void batch_encode(struct batch *b, struct buf *out)
{
    uint32_t n = batch_count(b);
    uint8_t number[VARINT_BYTES_MAX];
    buf_put(out, number, varint_store(number, n));
    buf_put(out, number, varint_store(number, b->n_cols));
    for (uint32_t c = 0; c < b->n_cols; c++) {
        struct vec *v = &b->cols[c];
        bool constant = v->form == VEC_CONST;
        if (!constant)
            vec_flatten(v, b->sel, b->n_sel, b->arena);
        uint32_t count = constant ? 1 : n;
        bool nulls = false, packs = may_pack(v->kind) && count >= PACKED_ROWS_MIN;
        for (uint32_t i = 0; v->valid && i < count && !nulls; i++)
            nulls = !bit_get(v->valid, constant ? 0 : batch_row(b, i));
        buf_put_u8(out, v->kind);
        buf_put_u8(out, (constant ? COLUMN_CONST : 0) | (nulls ? COLUMN_NULLS : 0) |
                            (packs ? COLUMN_PACKED : 0));
        buf_put_le16(out, (uint16_t)v->dec_scale);
        if (nulls) {
            size_t bytes = (count + 7) / 8;
            uint8_t *bits = buf_extend(out, bytes);
            memset(bits, 0, bytes);
            for (uint32_t i = 0; i < count; i++)
                if (bit_get(v->valid, constant ? 0 : batch_row(b, i)))
                    bits[i / 8] |= (uint8_t)(1u << (i % 8));
        }
        put_values(out, v, constant ? NULL : b->sel, count, packs);
        compute_tick(1 + count / 16); /* there may be thousands of columns */
    }
}

/* Bytes of long values in a row. */
static size_t row_bytes(const struct batch *b, uint32_t row)
{
    size_t bytes = 0;
    for (uint32_t c = 0; c < b->n_cols; c++) {
        const struct vec *v = &b->cols[c];
        if (v->kind == PHYS_BYTES && v->form != VEC_CONST && !(v->valid && !bit_get(v->valid, row)))
            bytes += ((const struct bytes_view *)v->data)[row].len;
    }
    return bytes;
}

/* Returns whether the strings of all live rows fit into one part. */
static bool fits_one_part(const struct batch *b)
{
    size_t bytes = 0;
    for (const struct vec *v = b->cols; b->n_cols && v < b->cols + b->n_cols; v++)
        if (v->kind == PHYS_BYTES && v->form != VEC_CONST)
            for (uint32_t i = 0; i < batch_count(b); i++)
                bytes += ((const struct bytes_view *)v->data)[batch_row(b, i)].len;
    return bytes < PART_BYTES;
}

uint32_t batch_encode_part(struct batch *b, uint32_t from, struct buf *out)
{
    uint32_t n = batch_count(b), to = from;
    for (uint32_t c = 0; c < b->n_cols; c++)
        if (b->cols[c].form != VEC_CONST)
            vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    if (from == 0 && fits_one_part(b))
        to = n;
    for (size_t bytes = 0; to < n && bytes < PART_BYTES; to++)
        bytes += row_bytes(b, batch_row(b, to));
    if (from == 0 && to == n) {
        batch_encode(b, out);
        return n;
    }
    struct batch part = *b;
    uint16_t *rows = arena_array(b->arena, uint16_t, to - from + 1);
    for (uint32_t i = from; i < to; i++)
        rows[i - from] = (uint16_t)batch_row(b, i);
    part.sel = rows;
    part.n_sel = to - from;
    batch_encode(&part, out);
    return to;
}

static void take_packed(struct buf_reader *c, struct vec *v, uint32_t n)
{
    uint64_t min = buf_take_le64(c);
    size_t bytes = buf_take_u8(c);
    const uint8_t *packed = buf_take(c, n * bytes);
    c->bad |= bytes > 8 || !may_pack(v->kind);
    if (c->bad)
        return;
    /* Each load ends with its value, so it may begin in the header but never leaves the input. */
    uint64_t mask = bytes ? UINT64_MAX : 0, shift = (64 - 8 * bytes) % 64;
    const uint8_t *from = packed - 8 + bytes;
    void *data = v->data;
    if (v->kind == PHYS_INT32)
        for (size_t i = 0; i < n; i++)
            ((uint32_t *)data)[i] = (uint32_t)(min + (load_le64(from + i * bytes) >> shift & mask));
    else
        for (size_t i = 0; i < n; i++)
            ((uint64_t *)data)[i] = min + (load_le64(from + i * bytes) >> shift & mask);
}

static void take_column(struct buf_reader *c, struct vec *v, uint32_t n, struct arena *arena)
{
    const uint8_t *head = buf_take(c, 4);
    if (!head || head[0] == 0 || head[0] >= PHYS_KIND_COUNT || head[1] > 7) {
        c->bad = true;
        return;
    }
    bool constant = head[1] & COLUMN_CONST;
    uint32_t count = constant ? 1 : n;
    vec_alloc(v, (enum phys_kind)head[0], count, arena);
    v->dec_scale = (int16_t)load_le16(head + 2);
    if (head[1] & COLUMN_NULLS) {
        const uint8_t *bits = buf_take(c, (count + 7) / 8);
        for (uint32_t i = 0; bits && i < count; i++)
            if (!(bits[i / 8] >> (i % 8) & 1))
                vec_set_null(v, i, arena);
    }
    if (head[1] & COLUMN_PACKED) {
        take_packed(c, v, count);
    } else if (v->kind != PHYS_BYTES) {
        const uint8_t *data = buf_take(c, (uint64_t)count * phys_width[v->kind]);
        if (data)
            memcpy(v->data, data, (size_t)count * phys_width[v->kind]);
    } else {
        for (uint32_t i = 0; i < count && !c->bad; i++) {
            uint64_t len = buf_take_varint(c);
            const uint8_t *data = buf_take(c, len);
            if (data)
                ((struct bytes_view *)v->data)[i] = view_copy(arena, data, (uint32_t)len);
            compute_tick(COMPUTE_BYTES(len));
        }
    }
    if (constant) {
        v->form = VEC_CONST;
        v->n = n;
    }
}

int batch_decode(const uint8_t *data, size_t len, struct mem_account *account, struct batch **out,
                 struct err *err)
{
    struct buf_reader c = buf_reader_of(data, len);
    uint64_t n = buf_take_varint(&c), n_cols = buf_take_varint(&c);
    if (c.bad || n > BATCH_ROWS || n_cols > 65535 || n_cols * 4 > len)
        return err_set(err, ERR_DATA_CORRUPTED, "a batch from another node is malformed");
    struct batch *b = batch_create((uint32_t)n_cols, account);
    b->n_rows = (uint32_t)n;
    for (uint32_t i = 0; i < n_cols && !c.bad; i++) {
        take_column(&c, &b->cols[i], (uint32_t)n, b->arena);
        compute_tick(1 + (uint32_t)n / 16);
    }
    if (c.bad || buf_reader_left(&c) > 0) {
        batch_destroy(b);
        return err_set(err, ERR_DATA_CORRUPTED, "a batch from another node is malformed");
    }
    *out = b;
    return 0;
}
