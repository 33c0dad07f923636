/* json_populate_record and jsonb_populate_record, which convert a JSON object to a row of a
 * composite type. */
#include "base/runtime/stack.h"
#include "types/func/func_oid.h"
#include "types/func/input_error.h"
#include "types/func/json/json_rows.h"
#include "types/func/json/kern_json.h"
#include "types/func/kern_row.h"
#include "types/type/record.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

struct source {
    const struct type_env *env;
    const struct user_type_names *names;
    struct arena *arena;
    bool binary;
};

static enum json_event kind_of(const struct source *s, const struct datum *json)
{
    const uint8_t *text = view_data(&json->u.bytes);
    uint32_t at = 0, len = json->u.bytes.len;
    if (s->binary)
        return jsonb_kind(jsonb_of(&json->u.bytes));
    while (at < len && scalar_is_space((char)text[at]))
        at++;
    uint8_t first = at < len ? text[at] : 'n';
    return first == '{'   ? JSON_OBJECT
           : first == '[' ? JSON_ARRAY
           : first == '"' ? JSON_STRING
           : first == 'n' ? JSON_NULL
                          : JSON_NUMBER;
}

/* Converts a JSON value with the input function of the field's type. A JSON string is unquoted
 * first, unless the field is of type json or jsonb. */
static int read_text(const struct source *s, const struct user_field *f, const struct datum *json,
                     struct datum *out, struct err *err)
{
    bool unquote = kind_of(s, json) == JSON_STRING && f->type != TYPE_JSON && f->type != TYPE_JSONB;
    struct datum value = *json;
    struct buf text = compute_buf();
    int rc = unquote && !s->binary ? jsonb_in((const char *)view_data(&json->u.bytes),
                                              json->u.bytes.len, s->arena, &value, err)
                                   : 0;
    if (!rc)
        rc = unquote ? jsonb_put_text(jsonb_of(&value.u.bytes), &text, err)
                     : type_out(s->env, s->binary ? TYPE_JSONB : TYPE_JSON, json, &text, err);
    if (!rc)
        rc = type_in(s->env, f->type, f->typmod, buf_text(&text), text.len, s->arena, out, err);
    buf_done(&text);
    return rc;
}

/* Converts `json` to the type of field `f`. On entry, *value holds the field's previous value,
 * which may be NULL. */
static int read_value(const struct source *s, const struct user_field *f, const struct datum *json,
                      struct datum *value, struct err *err);

static int refuse_array(const struct user_field *f, struct err *err)
{
    err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "expected JSON array");
    return f->name ? err_hint(err, "See the value of key \"%s\".", f->name) : err->code;
}

/* Converts a JSON array to an SQL array. If the first element is itself an array, the result has an
 * additional dimension. */
static int read_array(const struct source *s, const struct user_field *f, const struct datum *json,
                      struct datum *out, struct err *err)
{
    struct user_field item = {f->name, array_element_type(f->type), f->typmod};
    struct json_rows rows;
    struct array_builder b;
    struct datum next[2];
    bool more, nested = false;
    int rc = json_rows_open(&rows, s->binary ? FN_JSONB_ARRAY_ELEMENTS : FN_JSON_ARRAY_ELEMENTS,
                            json, err);
    array_begin(&b, item.type);
    for (bool first = true;
         !rc && !(rc = json_rows_next(&rows, s->arena, next, &more, err)) && more; first = false) {
        struct datum value = datum_null(PHYS_BYTES);
        bool is_array = kind_of(s, &next[0]) == JSON_ARRAY;
        nested |= first && is_array;
        rc = nested && !is_array ? refuse_array(f, err)
                                 : read_value(s, nested ? f : &item, &next[0], &value, err);
        struct array part = {0};
        bool is_empty = !rc && nested && array_open(&value.u.bytes, &part) && !part.n && !b.n;
        if (!rc && nested && !is_empty && array_add_array(&b, &value, NULL))
            rc = err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "malformed JSON array");
        if (!rc && !nested)
            array_add(&b, &value);
        if (!rc)
            rc = type_check_room(s->arena, b.bytes.len, err);
    }
    json_rows_close(&rows);
    if (rc)
        array_abandon(&b);
    else
        *out = array_end(&b, s->arena);
    return rc;
}

/* Sets given[i] to the value of the last object member named like field i. given[i].null is true if
 * there is no such member. */
static int find_members(const struct source *s, const struct datum *json,
                        const struct user_field *fields, uint32_t n, struct datum *given,
                        struct err *err)
{
    struct json_rows rows;
    struct datum member[2];
    bool more;
    int rc = json_rows_open(&rows, s->binary ? FN_JSONB_EACH : FN_JSON_EACH, json, err);
    for (uint32_t i = 0; i < n; i++)
        given[i].null = true;
    while (!rc && !(rc = json_rows_next(&rows, s->arena, member, &more, err)) && more) {
        for (uint32_t i = 0; i < n; i++) {
            struct bytes_view name = view_of(fields[i].name, (uint32_t)strlen(fields[i].name));
            if (view_equal(&name, &member[0].u.bytes))
                given[i] = member[1];
        }
        rc = compute_check(1 + n / 8, err);
    }
    json_rows_close(&rows);
    return rc;
}

/* Derives the field names and types of an anonymous record from the value itself. Returns the
 * number of fields. */
static uint32_t fields_of_value(const struct source *s, const struct datum *row,
                                struct user_field **out)
{
    struct record r = {0};
    struct record_field f;
    uint32_t n = 0, most = record_open(&row->u.bytes, &r) ? r.n : 0;
    *out = arena_array(s->arena, struct user_field, most + 1);
    for (; n < most && record_next(&r, &f); n++)
        (*out)[n] = (struct user_field){f.name_len ? arena_strndup(s->arena, f.name, f.name_len)
                                                   : arena_printf(s->arena, "f%u", n + 1),
                                        f.type, -1};
    return n;
}

static int read_row(const struct source *s, uint32_t type, const struct datum *json,
                    struct datum *value, struct err *err)
{
    struct user_field *fields;
    struct record base;
    struct record_field was;
    uint32_t n = type == TYPE_RECORD
                     ? fields_of_value(s, value, &fields)
                     : s->names->fields_of(s->env->names_ctx, type, s->arena, &fields);
    struct datum *given = arena_array(s->arena, struct datum, n + 1);
    bool has_base = !value->null && record_open(&value->u.bytes, &base);
    struct buf row = compute_buf();
    int rc = find_members(s, json, fields, n, given, err);
    record_begin(&row, n);
    for (const struct user_field *f = fields; !rc && f < fields + n; f++, given++) {
        struct datum field = datum_null((enum phys_kind)type_storage(f->type, -1).kind);
        if (has_base && record_next(&base, &was) && was.type == f->type)
            field = was.value;
        if (!given->null)
            rc = read_value(s, f, given, &field, err);
        if (!rc && f->domain && s->names->check_domain)
            rc = s->names->check_domain(s->env->names_ctx, f->domain, f->type, &field, 1, err);
        if (!rc)
            record_add(&row, f->type, f->name, (uint32_t)strlen(f->name), &field);
    }
    if (!rc)
        rc = record_end(&row, err);
    struct datum bytes = datum_bytes(row.data, (uint32_t)row.len);
    *value = compute_copy_datum(&bytes, s->arena);
    buf_done(&row);
    return rc;
}

static int refuse_row(enum json_event kind, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot call populate_composite on %s",
                   kind == JSON_ARRAY ? "an array" : "a scalar");
}

static int read_value(const struct source *s, const struct user_field *f, const struct datum *json,
                      struct datum *value, struct err *err)
{
    enum json_event kind = kind_of(s, json);
    if (stack_left() < STACK_RESERVE / 2)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    if (kind == JSON_NULL) {
        *value = datum_null((enum phys_kind)type_storage(f->type, -1).kind);
        return 0;
    }
    if (kind != JSON_STRING && type_is_named_row(f->type))
        return kind == JSON_OBJECT ? read_row(s, f->type, json, value, err) : refuse_row(kind, err);
    if (kind != JSON_STRING && array_element_type(f->type))
        return kind == JSON_ARRAY ? read_array(s, f, json, value, err) : refuse_array(f, err);
    return read_text(s, f, json, value, err);
}

int json_populate_value(const struct type_env *env, const struct user_field *field,
                        struct jsonb json, struct arena *arena, struct datum *out, struct err *err)
{
    struct source s = {.env = env, .arena = arena, .binary = true};
    struct datum value = datum_bytes(json.at, json.len);
    if (jsonb_is_scalar(json))
        return array_element_type(field->type) ? refuse_array(field, err)
                                               : refuse_row(jsonb_kind(json), err);
    if (type_is_user(field->type) && user_type_names(env, &s.names, err))
        return err->code;
    *out = datum_null(PHYS_BYTES);
    return read_value(&s, field, &value, out, err);
}

/* Sets the result to the row in the first argument, with its fields replaced by the matching
 * members of the JSON object. */
static int populate(struct kern_row *r, const struct datum *json, struct err *err)
{
    uint32_t type = r->call->arg_types[0];
    struct source s = {
        .env = r->call->env, .arena = r->arena, .binary = r->call->arg_types[1] == TYPE_JSONB};
    struct datum value = r->arg[0];
    if (type == TYPE_RECORD && value.null)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "could not determine row type for result of %s", r->call->info->name);
    if (!type_is_record(type))
        return err_set(err, ERR_DATATYPE_MISMATCH, "first argument of %s must be a row type",
                       r->call->info->name);
    if (json->null)
        return give(r, value);
    if (kind_of(&s, json) != JSON_OBJECT)
        return refuse_row(kind_of(&s, json), err);
    int rc = user_type_names(s.env, &s.names, err);
    if (!rc)
        rc = read_row(&s, type, json, &value, err);
    return rc ? rc : give(r, value);
}

ROW_KERNEL(json_populate_record)
{
    return populate(r, &r->arg[1], err);
}

ROW_KERNEL(jsonb_populate_record_valid)
{
    struct datum answer = r->out;
    int rc = populate(r, &r->arg[1], err);
    if (rc && (rc == ERR_DATATYPE_MISMATCH || !input_error_is_soft(err)))
        return rc;
    err_clear(err);
    answer.u.b = !rc;
    return give(r, answer);
}

/* Returns the rows of json_populate_recordset as an array, to be expanded by unnest. */
ROW_KERNEL(json_populate_rows)
{
    bool more, binary = r->call->arg_types[1] == TYPE_JSONB;
    struct json_rows items;
    struct array_builder rows;
    struct datum item[2];
    if (r->arg[1].null)
        return give_null(r);
    int rc = json_rows_open(&items, binary ? FN_JSONB_ARRAY_ELEMENTS : FN_JSON_ARRAY_ELEMENTS,
                            &r->arg[1], err);
    array_begin(&rows, r->call->arg_types[0]);
    while (!rc && !(rc = json_rows_next(&items, r->arena, item, &more, err)) && more &&
           !(rc = populate(r, item, err))) {
        array_add(&rows, &r->out);
        rc = type_check_room(r->arena, rows.bytes.len, err);
    }
    json_rows_close(&items);
    return give_array(r, &rows, rc);
}
