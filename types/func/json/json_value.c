/* json_value.c: any SQL value as JSON: what to_json, row_to_json, json_build_... and the aggregates
 * are made of. */
#include <stdio.h>

#include "base/config/optimization.h"
#include "types/func/json/kern_json.h"
#include "types/type/extension.h"
#include "types/type/numeric/numeric.h"
#include "types/type/numeric/numeric_small.h"
#include "types/type/record.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

enum shape { SHAPE_TEXT, SHAPE_BOOL, SHAPE_NUMBER, SHAPE_TIME, SHAPE_JSON, SHAPE_ARRAY, SHAPE_ROW };

static bool has_own_json(uint32_t type)
{
    return extension_has(type) && type_module(type) && type_module(type)->put_json;
}

static bool is_jsonb(uint32_t type)
{
    const struct type_module *module = type_module(type);
    return module ? module->is_jsonb : type == TYPE_JSONB;
}

static enum shape shape_of(uint32_t type)
{
    switch (type_is_record(type) ? TYPE_RECORD : type) {
    case TYPE_BOOL:
        return SHAPE_BOOL;
    case TYPE_INT2:
    case TYPE_INT4:
    case TYPE_INT8:
    case TYPE_FLOAT4:
    case TYPE_FLOAT8:
    case TYPE_NUMERIC:
        return SHAPE_NUMBER;
    case TYPE_DATE:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
        return SHAPE_TIME;
    case TYPE_JSON:
    case TYPE_JSONB:
        return SHAPE_JSON;
    case TYPE_RECORD:
        return SHAPE_ROW;
    default:
        return array_element_type(type)               ? SHAPE_ARRAY
               : has_own_json(type) || is_jsonb(type) ? SHAPE_JSON
                                                      : SHAPE_TEXT;
    }
}

bool json_is_structured(uint32_t type)
{
    return shape_of(type) >= SHAPE_ARRAY;
}

static bool is_own_text(uint32_t type)
{
    return (type == TYPE_TEXT || type == TYPE_VARCHAR) && OPTIMIZATION(direct_conversions);
}

static int check_key(enum shape shape, struct err *err)
{
    if (shape < SHAPE_JSON)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "key value must be scalar, not array, composite, or json");
}

/* 2020-01-01 10:00:00+05 as 2020-01-01T10:00:00+05:00, whatever the session's date style is. */
static int put_time(const struct type_env *env, uint32_t type, const struct datum *d,
                    struct buf *out, struct err *err)
{
    struct type_env iso = *env;
    iso.date_style = TYPE_STYLE_ISO;
    size_t at = out->len;
    int rc = type_out(&iso, type, d, out, err);
    if (rc || type == TYPE_DATE)
        return rc;
    uint8_t *blank = memchr(out->data + at, ' ', out->len - at);
    if (!blank)
        return 0; /* infinity */
    *blank = 'T';
    if (type == TYPE_TIMESTAMP)
        return 0;
    bool bc = memcmp(out->data + out->len - 3, " BC", 3) == 0;
    out->len -= bc ? 3 : 0;
    uint8_t sign = out->data[out->len - 3];
    if (sign == '+' || sign == '-')
        buf_put_text(out, ":00");
    buf_put_text(out, bc ? " BC" : "");
    return 0;
}

static int put_plain(const struct type_env *env, uint32_t type, const struct datum *d,
                     struct buf *out, struct err *err)
{
    if (type == TYPE_BOOL) {
        buf_put_text(out, d->u.b ? "true" : "false");
        return 0;
    }
    if (shape_of(type) == SHAPE_TIME)
        return put_time(env, type, d, out, err);
    if (has_own_json(type))
        return type_module(type)->put_json(d, out, err);
    return type_out(env, is_jsonb(type) ? TYPE_JSONB : type, d, out, err);
}

/* NaN and the infinities are no numbers to JSON. */
static bool is_number(const struct buf *text)
{
    uint8_t last = text->data[text->len - 1];
    return last >= '0' && last <= '9';
}

/* ---- json ---------------------------------------------------------------------------------- */

/* Inner dimensions are arrays within the array. `lines`: each item of the outermost on its own. */
static int put_array(const struct type_env *env, const struct bytes_view *v, bool lines,
                     struct buf *out, struct err *err)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (a.n == 0)
        buf_put_text(out, "[]");
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < a.n && array_next(&a, &d); i++) {
        uint32_t span = 1, opened = 0, closed = 0;
        for (uint32_t k = a.n_dims; k-- > 0;) {
            span *= (uint32_t)a.dims[k];
            opened += i % span == 0;
            closed += (i + 1) % span == 0;
        }
        if (i)
            buf_put_text(out, lines && opened + 1 == a.n_dims ? ",\n " : ",");
        while (opened--)
            buf_put_u8(out, '[');
        rc = json_put_value(env, a.elem, &d, false, out, err);
        if (rc == 0)
            rc = type_check_size(out->len, err);
        while (closed--)
            buf_put_u8(out, ']');
    }
    return rc;
}

static int put_row(const struct type_env *env, const struct bytes_view *v, bool lines,
                   struct buf *out, struct err *err)
{
    struct record r;
    struct record_field f;
    if (!record_open(v, &r))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    int rc = 0;
    buf_put_u8(out, '{');
    for (uint32_t i = 1; rc == 0 && record_next(&r, &f); i++) {
        if (i > 1)
            buf_put_text(out, lines ? ",\n " : ",");
        if (f.name_len)
            json_put_string(f.name, f.name_len, out);
        else
            buf_printf(out, "\"f%u\"", i);
        buf_put_u8(out, ':');
        rc = json_put_value(env, f.type, &f.value, false, out, err);
        if (rc == 0)
            rc = type_check_size(out->len, err);
    }
    buf_put_u8(out, '}');
    return rc;
}

int json_put_lines(const struct type_env *env, uint32_t type, const struct datum *d, bool lines,
                   struct buf *out, struct err *err)
{
    return type_is_record(type) ? put_row(env, &d->u.bytes, lines, out, err)
                                : put_array(env, &d->u.bytes, lines, out, err);
}

int json_put_value(const struct type_env *env, uint32_t type, const struct datum *d, bool key,
                   struct buf *out, struct err *err)
{
    enum shape shape = shape_of(type);
    if (d->null) {
        buf_put_text(out, "null");
        return 0;
    }
    int rc = key ? check_key(shape, err) : 0;
    if (rc)
        return rc;
    if (shape >= SHAPE_ARRAY)
        return json_put_lines(env, type, d, false, out, err);
    if (shape == SHAPE_JSON || (shape == SHAPE_BOOL && !key))
        return put_plain(env, type, d, out, err);
    if (is_own_text(type)) {
        json_put_string(view_data(&d->u.bytes), d->u.bytes.len, out);
        return 0;
    }
    struct buf text = compute_buf();
    rc = put_plain(env, type, d, &text, err);
    if (rc == 0 && shape == SHAPE_NUMBER && !key && is_number(&text))
        buf_put(out, text.data, text.len);
    else if (rc == 0)
        json_put_string(text.data, text.len, out);
    buf_done(&text);
    return rc;
}

/* ---- jsonb --------------------------------------------------------------------------------- */

static int add_array(const struct type_env *env, const struct bytes_view *v,
                     struct jsonb_builder *b, struct err *err)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    int rc = 0;
    if (a.n == 0) {
        jsonb_build_begin(b, JSON_ARRAY);
        return jsonb_build_end(b, err);
    }
    for (uint32_t i = 0; rc == 0 && i < a.n && array_next(&a, &d); i++) {
        uint32_t span = 1, opened = 0, closed = 0;
        for (uint32_t k = a.n_dims; k-- > 0;) {
            span *= (uint32_t)a.dims[k];
            opened += i % span == 0;
            closed += (i + 1) % span == 0;
        }
        while (opened--)
            jsonb_build_begin(b, JSON_ARRAY);
        rc = json_add_value(env, a.elem, &d, false, b, err);
        while (rc == 0 && closed--)
            rc = jsonb_build_end(b, err);
    }
    return rc;
}

static int add_row(const struct type_env *env, const struct bytes_view *v, struct jsonb_builder *b,
                   struct err *err)
{
    struct record r;
    struct record_field f;
    if (!record_open(v, &r))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed record");
    int rc = 0;
    jsonb_build_begin(b, JSON_OBJECT);
    for (uint32_t i = 1; rc == 0 && record_next(&r, &f); i++) {
        char name[16];
        int len = f.name_len ? 0 : snprintf(name, sizeof name, "f%u", i);
        jsonb_build_key(b, f.name_len ? f.name : name, f.name_len ? f.name_len : (size_t)len);
        rc = json_add_value(env, f.type, &f.value, false, b, err);
    }
    return rc ? rc : jsonb_build_end(b, err);
}

/* The bytes outlive the call that brought them. */
static void add_node(struct jsonb_builder *b, const struct bytes_view *v)
{
    struct jsonb node = {.at = arena_memdup(b->arena, view_data(v), v->len), .len = v->len};
    struct jsonb_value value = jsonb_value_of(node);
    jsonb_build_add(b, &value);
}

static int add_text(const struct type_env *env, uint32_t type, const struct datum *d, bool key,
                    struct jsonb_builder *b, struct err *err)
{
    struct buf text = compute_buf();
    struct jsonb_value v;
    int rc = put_plain(env, type, d, &text, err);
    if (rc == 0 && key) {
        jsonb_build_key(b, text.data, text.len);
    } else if (rc == 0 &&
               (has_own_json(type) || (shape_of(type) == SHAPE_NUMBER && is_number(&text)))) {
        rc = jsonb_build_text(b, text.data, text.len, err);
    } else if (rc == 0) {
        v = jsonb_value_string(text.data, text.len, b->arena);
        jsonb_build_add(b, &v);
    }
    buf_done(&text);
    return rc;
}

/* Adds a string or an exact number without printing it. Returns false for other values. */
static bool add_directly(uint32_t type, const struct datum *d, bool key, struct jsonb_builder *b)
{
    struct jsonb_value v;
    if (is_own_text(type) && key) {
        jsonb_build_key(b, view_data(&d->u.bytes), d->u.bytes.len);
        return true;
    }
    if (key || !OPTIMIZATION(direct_conversions))
        return false;
    if (is_own_text(type)) {
        v = jsonb_value_string(view_data(&d->u.bytes), d->u.bytes.len, b->arena);
    } else if (type == TYPE_INT4 || type == TYPE_INT8 ||
               (type == TYPE_NUMERIC && d->kind == PHYS_INT64 && d->dec_scale >= 0 &&
                d->u.i64 != NUMERIC_DEC64_NAN)) {
        struct datum number = {.kind = PHYS_BYTES, .dec_scale = -1};
        number.u.bytes = numeric_small_num(type == TYPE_INT4 ? d->u.i32 : d->u.i64,
                                           type == TYPE_NUMERIC ? d->dec_scale : 0, b->arena);
        v = jsonb_value_number(&number, b->arena);
    } else {
        return false;
    }
    jsonb_build_add(b, &v);
    return true;
}

int json_add_value(const struct type_env *env, uint32_t type, const struct datum *d, bool key,
                   struct jsonb_builder *b, struct err *err)
{
    static const uint8_t words[] = {JSON_NULL, JSON_FALSE, JSON_TRUE};
    enum shape shape = shape_of(type);
    struct jsonb_value v = {.at = &words[0], .len = 1, .kind = JSON_NULL};
    int rc = key ? check_key(shape, err) : 0;
    if (rc)
        return rc;
    if (d->null) {
        jsonb_build_add(b, &v);
    } else if (is_jsonb(type)) {
        add_node(b, &d->u.bytes);
    } else if (type == TYPE_JSON) {
        rc = jsonb_build_text(b, view_data(&d->u.bytes), d->u.bytes.len, err);
    } else if (shape == SHAPE_ARRAY) {
        rc = add_array(env, &d->u.bytes, b, err);
    } else if (shape == SHAPE_ROW) {
        rc = add_row(env, &d->u.bytes, b, err);
    } else if (shape == SHAPE_BOOL && !key) {
        v.at = &words[d->u.b ? 2 : 1];
        v.kind = *v.at;
        jsonb_build_add(b, &v);
    } else if (!add_directly(type, d, key, b)) {
        rc = add_text(env, type, d, key, b, err);
    }
    return rc;
}
