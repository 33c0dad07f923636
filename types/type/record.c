#include "types/type/record.h"

#include "base/runtime/compute.h"
#include "types/type/array.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/user_type.h"

/* Each level doubles the quotes of what lies within: 28 levels have more than the text may have. */
enum { RECORD_TEXT_MAX = 1 << 28, RECORD_TEXT_DEPTH = 28 };
enum { DEPTH_AT = 3 }; /* the byte of the head */

bool record_open(const struct bytes_view *v, struct record *out)
{
    out->r = buf_reader_of(view_data(v), v->len);
    out->n = buf_take_le32(&out->r) & 0xffffff;
    return !out->r.bad;
}

bool record_next(struct record *r, struct record_field *out)
{
    if (buf_reader_left(&r->r) == 0)
        return false;
    out->type = buf_take_le32(&r->r);
    uint32_t len = buf_take_le32(&r->r);
    struct datum d = {.kind = buf_take_u8(&r->r), .null = len == UINT32_MAX};
    out->name_len = buf_take_u8(&r->r);
    d.dec_scale = (int16_t)buf_take_le16(&r->r);
    out->name = (const char *)buf_take(&r->r, out->name_len);
    const uint8_t *value = buf_take(&r->r, d.null ? 0 : len);
    if (r->r.bad || d.kind >= PHYS_KIND_COUNT)
        return false;
    if (!d.null && d.kind == PHYS_BYTES)
        d.u.bytes = view_of(value, len);
    else if (!d.null && len == phys_width[d.kind])
        memcpy(&d.u, value, len);
    else if (!d.null)
        return false;
    out->value = d;
    return true;
}

void record_begin(struct buf *out, uint32_t n)
{
    buf_put_le32(out, n);
}

/* Levels of records in a field. */
static uint8_t depth_of(uint32_t type, const struct datum *value)
{
    struct array a;
    struct datum d;
    uint8_t depth = 0;
    if (value->null || (type != TYPE_RECORD && type != TYPE_RECORD_ARRAY &&
                        !(type & USER_TYPE_ROW)))
        return 0;
    if (type_is_record(type))
        return value->u.bytes.len > DEPTH_AT ? view_data(&value->u.bytes)[DEPTH_AT] + 1 : 1;
    if (array_open(&value->u.bytes, &a))
        while (array_next(&a, &d)) {
            uint8_t levels = depth_of(TYPE_RECORD, &d);
            depth = levels > depth ? levels : depth;
        }
    return depth + 1;
}

void record_add(struct buf *out, uint32_t type, const void *name, uint32_t name_len,
                const struct datum *value)
{
    uint8_t depth = depth_of(type, value);
    if (depth > out->data[DEPTH_AT])
        out->data[DEPTH_AT] = depth;
    bool bytes = value->kind == PHYS_BYTES;
    uint32_t len = value->null ? 0 : bytes ? value->u.bytes.len : phys_width[value->kind];
    buf_put_le32(out, type);
    buf_put_le32(out, value->null ? UINT32_MAX : len);
    buf_put_u8(out, value->kind);
    buf_put_u8(out, (uint8_t)name_len);
    buf_put_le16(out, (uint16_t)value->dec_scale);
    buf_put(out, name, (uint8_t)name_len);
    buf_put(out, bytes ? view_data(&value->u.bytes) : (const uint8_t *)&value->u, len);
}

int record_end(const struct buf *out, struct err *err)
{
    if (out->data[DEPTH_AT] < RECORD_DEPTH_MAX)
        return type_check_size(out->len, err);
    return err_set(err, ERR_STATEMENT_TOO_COMPLEX, "rows cannot nest more than %d levels deep",
                   RECORD_DEPTH_MAX);
}

static int refuse_text(struct err *err)
{
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "text representation of a row is too long");
}

/* Quoted where empty, or holding one of ,()"\ or white space. */
static void put_field(const struct buf *text, struct buf *out)
{
    bool quote = text->len == 0;
    for (size_t i = 0; !quote && i < text->len && !compute_byte(i); i++) {
        char c = (char)text->data[i];
        quote |= c == '"' || c == '\\' || c == '(' || c == ')' || c == ',' || scalar_is_space(c);
    }
    if (!quote) {
        buf_put(out, text->data, text->len);
        return;
    }
    buf_put_u8(out, '"');
    size_t from = 0;
    for (size_t i = 0; i < text->len && !compute_byte(i); i++) {
        if (text->data[i] == '"' || text->data[i] == '\\') {
            buf_put(out, text->data + from, i + 1 - from);
            from = i; /* The character is written twice. */
        }
    }
    if (text->len)
        buf_put(out, text->data + from, text->len - from);
    buf_put_u8(out, '"');
}

int record_out(const struct type_env *env, const struct bytes_view *v, struct buf *out,
               struct err *err)
{
    struct record r;
    struct record_field f;
    struct buf text = compute_buf();
    if (!record_open(v, &r))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    if (view_data(v)[DEPTH_AT] >= RECORD_TEXT_DEPTH)
        return refuse_text(err);
    int rc = 0;
    buf_put_u8(out, '(');
    for (bool first = true; rc == 0 && record_next(&r, &f); first = false) {
        if (!first)
            buf_put_u8(out, ',');
        if (f.value.null)
            continue;
        buf_reset(&text);
        rc = type_out(env, f.type, &f.value, &text, err);
        if (rc == 0 && text.len + out->len > RECORD_TEXT_MAX)
            rc = refuse_text(err);
        if (rc == 0)
            put_field(&text, out);
    }
    buf_put_u8(out, ')');
    buf_done(&text);
    return rc;
}

/* The number of fields; of each its type, length (-1: null) and value. */
int record_send(const struct type_env *env, const struct bytes_view *v, struct buf *out,
                struct err *err)
{
    struct record r;
    struct record_field f;
    if (!record_open(v, &r))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    buf_put_be32(out, r.n);
    while (record_next(&r, &f)) {
        buf_put_be32(out, type_public_oid(env, f.type));
        size_t at = out->len;
        buf_put_be32(out, UINT32_MAX);
        if (f.value.null)
            continue;
        int rc = type_send(env, f.type, &f.value, out, err);
        if (rc)
            return rc;
        store_be32(out->data + at, (uint32_t)(out->len - at - 4));
    }
    return 0;
}

static int refuse_types(uint32_t a, uint32_t b, uint32_t column, struct err *err)
{
    if (!err)
        return ERR_DATATYPE_MISMATCH;
    struct buf text = compute_buf();
    type_format(a, TYPMOD_UNASKED, &text);
    buf_put_text(&text, " and ");
    type_format(b, TYPMOD_UNASKED, &text);
    int rc = err_set(err, ERR_DATATYPE_MISMATCH,
                     "cannot compare dissimilar column types %.*s at record column %u",
                     err_shown(text.len), (const char *)text.data, column);
    buf_done(&text);
    return rc;
}

static int compare_fields(const struct record_field *p, const struct record_field *q, int *out,
                          struct err *err)
{
    if (p->type == TYPE_JSON && err)
        return err_set(err, ERR_UNDEFINED_FUNCTION,
                       "could not identify an equality operator for type json");
    if (p->value.null || q->value.null)
        *out = p->value.null - q->value.null;
    else if (type_is_record(p->type))
        return record_compare_checked(&p->value.u.bytes, &q->value.u.bytes, out, err);
    else
        *out = type_compare(p->type, &p->value, &q->value);
    return 0;
}

int record_compare_checked(const struct bytes_view *a, const struct bytes_view *b, int *out,
                           struct err *err)
{
    struct record x, y;
    struct record_field p, q;
    int rc = 0;
    *out = 0;
    if (!record_open(a, &x) || !record_open(b, &y))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    for (uint32_t column = 1; rc == 0 && *out == 0; column++) {
        bool more = record_next(&x, &p), more_b = record_next(&y, &q);
        if (!more && !more_b)
            break;
        if (!more || !more_b) {
            *out = more - more_b;
            return err_set(err, ERR_DATATYPE_MISMATCH,
                           "cannot compare record types with different numbers of columns");
        }
        if (p.type != q.type) {
            *out = p.type < q.type ? -1 : 1;
            return refuse_types(p.type, q.type, column, err);
        }
        rc = compare_fields(&p, &q, out, err);
    }
    return rc;
}

int record_compare(const struct bytes_view *a, const struct bytes_view *b)
{
    int cmp, rc = record_compare_checked(a, b, &cmp, NULL);
    return rc == ERR_DATA_CORRUPTED ? view_compare(a, b) : cmp;
}

void record_key_append(const struct bytes_view *v, struct buf *out)
{
    struct record r;
    struct record_field f;
    if (!record_open(v, &r))
        return;
    while (record_next(&r, &f))
        type_key_append(out, f.type, false, false, &f.value);
    buf_put_u8(out, 0);
}

void record_add_to_array(struct array_builder *rows, const uint32_t *types,
                         const char *const *names, const struct datum *values, uint32_t count)
{
    struct buf record = {0};
    record_begin(&record, count);
    for (uint32_t i = 0; i < count; i++) {
        const char *name = names ? names[i] : "";
        record_add(&record, types[i], name, (uint32_t)strlen(name), &values[i]);
    }

    struct datum row = datum_bytes(record.data, (uint32_t)record.len);
    array_add(rows, &row);
    buf_done(&record);
}
