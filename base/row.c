#include "base/row.h"

enum { ROW_VERSION = 1, TAG_KIND = 0x0f, TAG_NULL = 0x10, TAG_DEC = 0x20 };
enum { COLUMN_BYTES_MAX = 32 }; /* id, tag, scale, and a value that is no long one */

void row_begin(struct buf *out)
{
    buf_put_u8(out, ROW_VERSION);
}

static inline uint8_t *store_varint(uint8_t *at, uint64_t v)
{
    for (; v >= 0x80; v >>= 7)
        *at++ = (uint8_t)(v | 0x80);
    *at = (uint8_t)v;
    return at + 1;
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
        return store_varint(at, zigzag(*(const int16_t *)value));
    case PHYS_INT32:
        return store_varint(at, zigzag(*(const int32_t *)value));
    case PHYS_INT64:
        return store_varint(at, zigzag(*(const int64_t *)value));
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
        return store_varint(at, ((const struct bytes_view *)value)->len);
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
    uint8_t *at = store_varint(out->data + out->len, column_id);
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

void row_append_vec(struct buf *out, uint32_t column_id, const struct vec *v, uint32_t row)
{
    if (v->form != VEC_FLAT) {
        struct datum value = vec_datum(v, row);
        row_append(out, column_id, &value);
        return;
    }
    append_column(out, column_id, v->kind, v->dec_scale,
                  vec_is_null(v, row) ? NULL
                                      : (const char *)v->data + (size_t)row * phys_width[v->kind]);
}

bool row_reader_init(struct row_reader *r, const void *row, size_t len)
{
    const uint8_t *p = row;
    if (len < 1 || p[0] != ROW_VERSION)
        return false;
    *r = (struct row_reader){.at = p + 1, .end = p + len};
    return true;
}

/* Up to 28 bits need no call. */
static inline uint64_t take_varint(struct buf_reader *in)
{
    uint64_t v = 0;
    for (size_t i = 0; i < 4 && i < buf_reader_left(in); i++) {
        v |= (uint64_t)(in->at[i] & 0x7f) << 7 * i;
        if (in->at[i] < 0x80) {
            in->at += i + 1;
            return v;
        }
    }
    struct buf_reader rest = *in; /* so that `in` may stay in registers */
    v = buf_take_varint(&rest);
    *in = rest;
    return v;
}

static inline bool take_integer(struct buf_reader *in, int64_t lo, int64_t hi, int64_t *out)
{
    *out = unzigzag(take_varint(in));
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
        d->u.i64 = unzigzag(take_varint(in));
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
        uint64_t len = take_varint(in);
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

int row_next(struct row_reader *r, uint32_t *column_id, struct datum *value)
{
    if (r->at == r->end)
        return 0;
    struct buf_reader in = {.at = r->at, .end = r->end};
    uint64_t id = take_varint(&in);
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

int row_find_from(const void *row, size_t len, struct row_place *place, uint32_t column_id,
                  struct datum *value)
{
    struct row_reader r;
    if (!row_reader_init(&r, row, len))
        return -1;
    if (place->offset && column_id >= place->id_min)
        r.at = (const uint8_t *)row + place->offset;
    for (;;) {
        uint32_t id = 0;
        struct datum other;
        struct buf_reader ahead = {.at = r.at, .end = r.end};
        int got = row_next(&r, &id, take_varint(&ahead) == column_id ? value : &other);
        if (got <= 0)
            return got;
        if (id > column_id)
            return 0;
        *place = (struct row_place){(uint32_t)(r.at - (const uint8_t *)row), id + 1};
        if (id == column_id)
            return 1;
    }
}

int row_find(const void *row, size_t len, uint32_t column_id, struct datum *value)
{
    return row_find_from(row, len, &(struct row_place){0}, column_id, value);
}
