/* collator_nested.c: builds the collation keys of values that contain strings. */
#include "types/type/collator_nested.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "types/type/array.h"
#include "types/type/icu_library.h"
#include "types/type/jsonb.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

enum { MARK_END, MARK_VALUE = 2, MARK_NULL };

struct writer {
    const struct collator *collator;
    const char *field; /* The description of the value that is being written. */
    struct buf key;
    struct err *err;
    int rc;
};

static bool has_string_bounds(uint32_t type)
{
    uint32_t subtype = type % USER_TYPE_FIRST;
    return type_is_user_range(type) && collator_is_string(subtype);
}

bool collator_nested_takes(uint32_t type)
{
    uint32_t element = array_element_type(type);
    type = element ? element : type;
    return collator_takes(element) || type_is_folded_text(type) || type == TYPE_JSONB ||
           type_is_record(type) || has_string_bounds(type);
}

bool collator_nested_is_string_array(uint32_t type)
{
    return collator_takes(array_element_type(type));
}

const char *collator_nested_skip_field(const char *field)
{
    for (int depth = 0; *field;) {
        if (form_is_digit((uint8_t)*field)) {
            char *colon;
            size_t len = strtoul(field, &colon, 10);
            field = colon + strnlen(colon, len + 1);
        } else {
            depth += (*field == '(') - (*field == ')');
            field++;
        }
        if (depth <= 0)
            break;
    }
    return field;
}

static void put_value(struct writer *w, uint32_t type, const struct bytes_view *value);

static void put_member(struct writer *w, uint32_t type, const struct datum *value, bool is_collated)
{
    buf_put_u8(&w->key, value->null ? MARK_NULL : MARK_VALUE);
    if (value->null)
        return;
    if (is_collated && (collator_takes(type) || collator_nested_takes(type)))
        put_value(w, type, &value->u.bytes);
    else
        type_key_append(&w->key, type, false, false, value);
}

static void put_array(struct writer *w, const struct bytes_view *value)
{
    struct array array;
    if (!array_open(value, &array)) {
        w->rc = err_set(w->err, ERR_DATA_CORRUPTED, "malformed array");
        return;
    }
    for (struct datum item; !w->rc && array_next(&array, &item);)
        put_member(w, array.elem, &item, true);
    buf_put_u8(&w->key, MARK_END);
    buf_put_u8(&w->key, (uint8_t)array.n_dims);
    /* All lengths count before the lower bounds. The last length follows from the others. */
    for (uint32_t i = 0; array.n_dims > 2 && i < array.n_dims; i++)
        buf_put_be32(&w->key, (uint32_t)array.dims[i]);
    for (uint32_t i = 0; i < array.n_dims; i++) {
        buf_put_be32(&w->key, (uint32_t)array.dims[i]);
        buf_put_be32(&w->key, (uint32_t)array.lower[i] ^ 0x80000000u);
    }
}

static void put_record(struct writer *w, const struct bytes_view *value)
{
    struct record record;
    if (!record_open(value, &record)) {
        w->rc = err_set(w->err, ERR_DATA_CORRUPTED, "malformed record");
        return;
    }
    const char *whole = w->field, *next = *whole == '(' ? whole + 1 : "";
    for (struct record_field field; !w->rc && record_next(&record, &field);) {
        bool is_name = field.type == TYPE_NAME || field.type == TYPE_NAME_ARRAY;
        w->field = next;
        bool is_bytewise = *next ? *next == 'c' : is_name;
        is_bytewise |= !w->collator->is_of_database && (!*next || *next == 'l');
        put_member(w, field.type, &field.value, !is_bytewise);
        next = collator_nested_skip_field(next);
    }
    w->field = whole;
    buf_put_u8(&w->key, MARK_END);
}

static void put_string(struct writer *w, uint32_t type, const struct bytes_view *value)
{
    const char *colon = form_is_digit((uint8_t)*w->field) ? strchr(w->field, ':') : NULL;
    if (colon) {
        char rules[COLLATOR_RULES_MAX] = {0};
        struct collator own = {0};
        memcpy(rules, colon + 1, strnlen(colon + 1, strtoul(w->field, NULL, 10) % sizeof rules));
        collator_add_library(rules, w->collator->library->name, rules);
        w->rc = collator_open(&own, rules, w->err);
        if (!w->rc)
            w->rc = collator_put_key(&own, type, value, &w->key, w->err);
        collator_close(&own);
    } else {
        w->rc = collator_put_key(w->collator, type, value, &w->key, w->err);
    }
    buf_put_u8(&w->key, 0);
}

static void put_bound(void *writer, uint32_t subtype, const struct datum *value, bool is_collated)
{
    struct writer *w = writer;
    if (!w->rc)
        put_member(w, subtype, value, is_collated);
}

static void put_json_string(void *writer, const struct bytes_view *text, struct buf *out)
{
    struct writer *w = writer;
    if (!w->rc)
        w->rc = collator_put_key(w->collator, TYPE_TEXT, text, out, w->err);
}

/* RECORD_DEPTH_MAX bounds the recursion. */
static void put_value(struct writer *w, uint32_t type, const struct bytes_view *value)
{
    if (type == TYPE_JSONB) {
        jsonb_key_append_with(jsonb_of(value), put_json_string, w, &w->key);
    } else if (type_is_record(type)) {
        put_record(w, value);
    } else if (array_element_type(type)) {
        put_array(w, value);
    } else if (has_string_bounds(type)) {
        type_module(type)->key_append_with(value, put_bound, w, &w->key);
    } else {
        put_string(w, type, value);
    }
}

static int put_folded(const struct collator *c, uint32_t type, const struct bytes_view *value,
                      struct buf *out, struct err *err)
{
    struct buf folded = compute_buf();
    type_module(type)->key_append(value, &folded);
    struct bytes_view text =
        folded.len ? view_of(folded.data, (uint32_t)folded.len) : view_of("", 0);
    int rc = collator_put_key(c, TYPE_TEXT, &text, out, err);
    buf_done(&folded);
    return type_module_outcome(rc, err);
}

int collator_nested_put_key(const struct collator *c, uint32_t type, const struct bytes_view *value,
                            struct buf *out, struct err *err)
{
    if (bug_if(!collator_nested_takes(type), err))
        return err->code;
    if (type_is_folded_text(type))
        return put_folded(c, type, value, out, err);
    struct writer w = {
        .collator = c, .field = c->fields ? c->fields : "", .key = compute_buf(), .err = err};
    put_value(&w, type, value);
    for (size_t i = 0; !w.rc && i < w.key.len && !compute_byte(i); i++) {
        uint8_t byte = w.key.data[i];
        if (byte <= 1)
            buf_put_u8(out, 1);
        buf_put_u8(out, (uint8_t)(byte + (byte <= 1)));
    }
    buf_put_u8(out, 0);
    buf_done(&w.key);
    return type_module_outcome(w.rc, err);
}
