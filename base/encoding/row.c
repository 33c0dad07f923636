#include "base/encoding/row.h"

#include "base/sort.h"
#include "base/varint.h"

enum { ROW_VERSION = 1, TAG_KIND = 0x0f, TAG_NULL = 0x10, TAG_DEC = 0x20 };
enum { COLUMN_BYTES_MAX = 32 }; /* id, tag, scale, and a value that is no long one */

#define FLATTENED __attribute__((flatten)) /* called for each row, or for each value */

void row_begin(struct buf *out)
{
    buf_put_u8(out, ROW_VERSION);
}

/* value: as it lies in a vector or a datum. Of bytes only the length. */
static inline uint8_t *store_value(uint8_t *at, uint8_t kind, const void *value)
{
    uint64_t bits = 0;
    uint32_t half = 0;
    uint128 wide = 0;
    switch ((enum phys_kind)kind) {
    case PHYS_BOOL:
        *at = *(const bool *)value ? 1 : 0;
        return at + 1;
    case PHYS_INT16:
        return varint_put(at, zigzag(*(const int16_t *)value));
    case PHYS_INT32:
        return varint_put(at, zigzag(*(const int32_t *)value));
    case PHYS_INT64:
        return varint_put(at, zigzag(*(const int64_t *)value));
    case PHYS_INT128:
        memcpy(&wide, value, sizeof wide);
        store_le64(at, (uint64_t)wide);
        store_le64(at + 8, (uint64_t)(wide >> 64));
        return at + 16;
    case PHYS_FLOAT32:
        memcpy(&half, value, sizeof half);
        store_le32(at, half);
        return at + 4;
    case PHYS_FLOAT64:
        memcpy(&bits, value, sizeof bits);
        store_le64(at, bits);
        return at + 8;
    case PHYS_BYTES:
        return varint_put(at, ((const struct bytes_view *)value)->len);
    case PHYS_KIND_COUNT:
        break;
    }
    return at;
}

/* value NULL: it is null. */
static inline void append_column(struct buf *out, uint32_t column_id, uint8_t kind,
                                 int16_t dec_scale, const void *value)
{
    buf_reserve(out, COLUMN_BYTES_MAX);
    uint8_t *at = varint_put(out->data + out->len, column_id);
    *at++ = (uint8_t)((kind & TAG_KIND) | (value ? 0 : TAG_NULL) | (dec_scale >= 0 ? TAG_DEC : 0));
    if (dec_scale >= 0)
        *at++ = (uint8_t)dec_scale;
    if (value)
        at = store_value(at, kind, value);
    const struct bytes_view *bytes = kind == PHYS_BYTES ? value : NULL;
    if (bytes && bytes->len <= VIEW_INLINE) { /* all of a known length is quicker than a part */
        memcpy(at, bytes->inl, VIEW_INLINE);
        at += bytes->len;
    }
    out->len = (size_t)(at - out->data);
    if (bytes && bytes->len > VIEW_INLINE)
        buf_put(out, bytes->ptr, bytes->len);
}

void row_append(struct buf *out, uint32_t column_id, const struct datum *value)
{
    append_column(out, column_id, value->kind, value->dec_scale, value->null ? NULL : &value->u);
}

static int compare_ids(const void *a, const void *b, void *ctx)
{
    const struct row_column *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

void row_columns_sort(struct row_columns *columns)
{
    sort_stable(columns->items, columns->n, sizeof *columns->items, compare_ids, NULL, NULL);
}

static __attribute__((noinline)) void append_seldom(struct buf *out, const struct row_column *c,
                                                    uint32_t at)
{
    struct datum value = vec_datum(c->from, at);
    row_append(out, c->id, &value);
}

FLATTENED void row_encode(const struct row_columns *columns, uint32_t at, struct buf *out)
{
    row_begin(out);
    for (const struct row_column *c = columns->items; c < columns->items + columns->n; c++) {
        const struct vec *v = c->from;
        if (v->form != VEC_FLAT || vec_is_null(v, at)) {
            append_seldom(out, c, at);
        } else if (v->kind == PHYS_INT32) {
            append_column(out, c->id, PHYS_INT32, v->dec_scale, (const int32_t *)v->data + at);
        } else {
            append_column(out, c->id, v->kind, v->dec_scale,
                          (const char *)v->data + (size_t)at * phys_width[v->kind]);
        }
    }
}

bool row_reader_init(struct row_reader *r, const void *row, size_t len)
{
    const uint8_t *p = row;
    if (len < 1 || p[0] != ROW_VERSION)
        return false;
    *r = (struct row_reader){.at = p + 1, .end = p + len};
    return true;
}

static inline bool take_integer(struct buf_reader *in, int64_t lo, int64_t hi, int64_t *out)
{
    *out = unzigzag(varint_take(in));
    return *out >= lo && *out <= hi;
}

/* view_of, in a place that is zero: what was just written in parts is slow to copy as a whole. */
static inline void set_view(struct bytes_view *v, const uint8_t *data, uint32_t len)
{
    v->len = len;
    if (len > VIEW_INLINE) {
        memcpy(v->prefix, data, sizeof v->prefix);
        v->ptr = data;
    } else if (len) {
        memcpy(v->inl, data, len);
    }
}

static inline bool take_value(struct buf_reader *in, struct datum *d)
{
    int64_t x = 0;
    bool ok = true;
    switch ((enum phys_kind)d->kind) {
    case PHYS_BOOL: {
        uint8_t b = buf_take_u8(in);
        ok = b <= 1;
        d->u.b = b == 1;
        break;
    }
    case PHYS_INT16:
        ok = take_integer(in, INT16_MIN, INT16_MAX, &x);
        d->u.i16 = (int16_t)x;
        break;
    case PHYS_INT32:
        ok = take_integer(in, INT32_MIN, INT32_MAX, &x);
        d->u.i32 = (int32_t)x;
        break;
    case PHYS_INT64:
        d->u.i64 = unzigzag(varint_take(in));
        break;
    case PHYS_INT128: {
        uint64_t lo = buf_take_le64(in), hi = buf_take_le64(in);
        d->u.i128 = (int128)((uint128)hi << 64 | lo);
        break;
    }
    case PHYS_FLOAT32: {
        uint32_t bits = buf_take_le32(in);
        memcpy(&d->u.f32, &bits, sizeof bits);
        break;
    }
    case PHYS_FLOAT64: {
        uint64_t bits = buf_take_le64(in);
        memcpy(&d->u.f64, &bits, sizeof bits);
        break;
    }
    case PHYS_BYTES: {
        uint64_t len = varint_take(in);
        const uint8_t *data = buf_take(in, len);
        ok = len <= UINT32_MAX;
        if (ok && !in->bad)
            set_view(&d->u.bytes, data, (uint32_t)len);
        break;
    }
    case PHYS_KIND_COUNT:
        break;
    }
    return ok && !in->bad;
}

static inline int take_column(struct row_reader *r, uint32_t *column_id, struct datum *value)
{
    if (r->at == r->end)
        return 0;
    struct buf_reader in = {.at = r->at, .end = r->end};
    uint64_t id = varint_take(&in);
    uint8_t tag = buf_take_u8(&in);
    uint8_t kind = tag & TAG_KIND;
    if (in.bad || id > UINT32_MAX || kind < PHYS_BOOL || kind >= PHYS_KIND_COUNT ||
        (tag & ~(TAG_KIND | TAG_NULL | TAG_DEC)))
        return -1;
    *value = (struct datum){.kind = kind, .null = (tag & TAG_NULL) != 0, .dec_scale = -1};
    if (tag & TAG_DEC)
        value->dec_scale = buf_take_u8(&in);
    if (in.bad || (!(tag & TAG_NULL) && !take_value(&in, value)))
        return -1;
    r->at = in.at;
    *column_id = (uint32_t)id;
    return 1;
}

FLATTENED int row_next(struct row_reader *r, uint32_t *column_id, struct datum *value)
{
    return take_column(r, column_id, value);
}

FLATTENED int row_next_many(struct row_reader *r, uint32_t *column_ids, struct datum *values,
                            uint32_t max)
{
    struct row_reader at = *r;
    int n = 0, got = 1;
    while (n < (int)max && (got = take_column(&at, &column_ids[n], &values[n])) > 0)
        n++;
    r->at = at.at;
    return got < 0 ? -1 : n;
}

/* Passes over the short integers and strings before `column_id` without decoding them. It stops at
 * any other column and near the end of the row, which take_column then handles. */
static inline void skip_columns(struct row_reader *r, uint32_t column_id)
{
    enum { PEEKED_BYTES = 7, VARINT_MORE = 0x80 };
    const uint8_t *p = r->at;
    while (r->end - p >= PEEKED_BYTES && p[0] < column_id && p[0] < VARINT_MORE) {
        int kind = p[1] & ~TAG_DEC;
        const uint8_t *value = p + (p[1] & TAG_DEC ? 3 : 2);
        uint32_t last_bytes = ~load_le32(value) & 0x80808080U;
        if ((kind == PHYS_INT32 || kind == PHYS_INT64) && last_bytes)
            p = value + __builtin_ctz(last_bytes) / 8 + 1;
        else if (kind == PHYS_BYTES && *value < VARINT_MORE && *value < r->end - value)
            p = value + 1 + *value;
        else
            break;
    }
    r->at = p;
}

int row_find(const void *row, size_t len, uint32_t column_id, struct datum *value)
{
    struct row_reader r;
    if (!row_reader_init(&r, row, len))
        return -1;
    for (;;) {
        uint32_t id = 0;
        struct datum other;
        skip_columns(&r, column_id);
        struct buf_reader ahead = {.at = r.at, .end = r.end};
        int got = row_next(&r, &id, varint_take(&ahead) == column_id ? value : &other);
        if (got <= 0 || id >= column_id)
            return got < 0 ? got : got && id == column_id;
    }
}

static inline bool store_datum(struct vec *v, uint32_t at, const struct datum *d,
                               struct arena *arena)
{
    if (d->null || !d->kind)
        vec_set_null(v, at, arena);
    else if (d->kind != v->kind)
        return false;
    else if (d->kind == PHYS_INT32)
        ((int32_t *)v->data)[at] = d->u.i32;
    else if (d->kind == PHYS_INT64)
        ((int64_t *)v->data)[at] = d->u.i64;
    else if (d->kind == PHYS_BYTES)
        ((struct bytes_view *)v->data)[at] = d->u.bytes;
    else
        memcpy((char *)v->data + (size_t)at * phys_width[v->kind], &d->u, phys_width[v->kind]);
    return true;
}

/* Mostly the next column is the wanted one, and has a value: that goes straight into its place.
 * False: nothing was taken. */
static inline bool take_in_place(struct row_reader *r, uint32_t id, struct vec *v, uint32_t at)
{
    const uint8_t *p = r->at;
    if (r->end - p < 3 || id >= 0x80 || p[0] != id || (p[1] & ~TAG_DEC) != v->kind)
        return false;
    struct buf_reader in = {.at = p + (p[1] & TAG_DEC ? 3 : 2), .end = r->end};
    if (v->kind == PHYS_INT32) {
        int64_t x;
        if (!take_integer(&in, INT32_MIN, INT32_MAX, &x))
            return false;
        ((int32_t *)v->data)[at] = (int32_t)x;
    } else if (v->kind == PHYS_INT64) {
        ((int64_t *)v->data)[at] = unzigzag(varint_take(&in));
    } else if (v->kind == PHYS_BYTES) {
        struct bytes_view *view = (struct bytes_view *)v->data + at;
        uint64_t len = varint_take(&in);
        const uint8_t *data = buf_take(&in, len);
        if (in.bad || len > UINT32_MAX)
            return false;
        *view = (struct bytes_view){0};
        set_view(view, data, (uint32_t)len);
    } else {
        return false;
    }
    r->at = in.bad ? p : in.at;
    return !in.bad;
}

FLATTENED bool row_decode(const struct row_columns *columns, uint32_t at, const void *row,
                          size_t len, struct arena *arena)
{
    const struct row_column *c = columns->items, *end = c + columns->n;
    struct row_reader r;
    bool ok = row_reader_init(&r, row, len);
    while (ok && c < end) {
        skip_columns(&r, c->id);
        if ((c + 1 == end || c[1].id != c->id) && take_in_place(&r, c->id, c->to, at)) {
            c++;
            continue;
        }
        uint32_t id = 0;
        struct datum value;
        int got = take_column(&r, &id, &value);
        if (got < 0)
            return false;
        for (; ok && c < end && (!got || c->id < id); c++)
            ok = store_datum(c->to, at, c->absent, arena);
        for (; ok && c < end && c->id == id; c++)
            ok = store_datum(c->to, at, &value, arena);
    }
    return ok;
}

FLATTENED bool row_decode_whole(const struct row_columns *columns, uint32_t at, const void *row,
                                size_t len, struct arena *arena)
{
    struct row_reader r;
    if (!row_reader_init(&r, row, len))
        return false;
    for (const struct row_column *c = columns->items; c < columns->items + columns->n; c++) {
        if (take_in_place(&r, c->id, c->to, at))
            continue;
        struct row_reader ahead = r;
        struct datum value;
        uint32_t id = 0;
        int got = take_column(&ahead, &id, &value);
        if (got < 0 || (got && id < c->id))
            return false;
        bool is_present = got && id == c->id;
        if (!store_datum(c->to, at, is_present ? &value : c->absent, arena))
            return false;
        r = is_present ? ahead : r;
    }
    return r.at == r.end;
}
