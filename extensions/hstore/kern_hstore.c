/* The hstore functions with kernels of their own. The others use those of jsonb (see hstore.h). */
#include "extensions/hstore/hstore.h"
#include "types/func/func_oid.h"
#include "types/func/kern_row.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

static struct jsonb store_at(const struct kern_row *r, uint32_t arg)
{
    return jsonb_of(&r->arg[arg].u.bytes);
}

static bool find(struct jsonb h, const struct datum *key, uint32_t *at)
{
    return !key->null && jsonb_find(h, view_data(&key->u.bytes), key->u.bytes.len, at);
}

/* Opens the array in argument `arg`. A NULL argument is treated as an empty array. */
static struct array array_at(const struct kern_row *r, uint32_t arg)
{
    struct array a = {0};
    return !r->arg[arg].null && array_open(&r->arg[arg].u.bytes, &a) ? a : (struct array){0};
}

static struct datum next_text(struct array *a)
{
    struct datum d;
    return a->n && array_next(a, &d) ? d : datum_null(PHYS_BYTES);
}

static int refuse_array(const char *message, struct err *err)
{
    return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "%s", message);
}

/* ---- constructors ---- */

ROW_KERNEL(hstore_from_text)
{
    if (r->arg[0].null)
        return give_null(r);
    struct hstore_builder b = hstore_begin(r->arena);
    return hstore_end(hstore_add(&b, r->arg[0], r->arg[1], err), &b, &r->out, err);
}

/* Assigns to a subscript. The arguments are the hstore, the new value and the key. */
ROW_KERNEL(hstore_subscript_assign)
{
    if (r->arg[2].null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                       "hstore subscript in assignment must not be null");
    struct hstore_builder b = hstore_begin(r->arena);
    struct datum parts[2] = {r->arg[0]};
    if (hstore_end(hstore_add(&b, r->arg[2], r->arg[1], err), &b, &parts[1], err))
        return err->code;
    return parts[0].null ? give(r, parts[1])
                         : kern_row_call(r, FN_HS_CONCAT_HSTORE_HSTORE, parts, &r->out, err);
}

static int give_pairs(struct kern_row *r, struct array *keys, struct array *values, uint32_t n,
                      struct err *err)
{
    struct hstore_builder b = hstore_begin(r->arena);
    int rc = 0;
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct datum key = next_text(keys);
        rc = hstore_add(&b, key, next_text(values), err);
    }
    return hstore_end(rc, &b, &r->out, err);
}

ROW_KERNEL(hstore_from_arrays)
{
    struct array keys = array_at(r, 0), values = array_at(r, 1);
    if (r->arg[0].null)
        return give_null(r);
    if (keys.n_dims > 1 || values.n_dims > 1)
        return refuse_array("wrong number of array subscripts", err);
    if (!r->arg[1].null && (keys.n != values.n || (keys.n && keys.lower[0] != values.lower[0])))
        return refuse_array("arrays must have same bounds", err);
    return give_pairs(r, &keys, &values, keys.n, err);
}

ROW_KERNEL(hstore_from_array)
{
    struct array a = array_at(r, 0);
    if (a.n_dims > 2)
        return refuse_array("wrong number of array subscripts", err);
    if (a.n_dims == 2 ? a.dims[1] != 2 : a.n % 2)
        return refuse_array(a.n_dims == 2 ? "array must have two columns"
                                          : "array must have even number of elements",
                            err);
    return give_pairs(r, &a, &a, a.n / 2, err);
}

/* Returns the field names of the row type `type`, each with a NULL value. */
static int give_field_names(struct kern_row *r, uint32_t type, struct err *err)
{
    const struct user_type_names *names;
    if (user_type_names(r->call->env, &names, err))
        return err->code;

    struct user_field *fields;
    uint32_t n = names->fields_of(r->call->env->names_ctx, type, r->arena, &fields);
    struct hstore_builder b = hstore_begin(r->arena);
    int rc = 0;
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct datum key = datum_bytes(fields[i].name, (uint32_t)strlen(fields[i].name));
        rc = hstore_add(&b, key, datum_null(PHYS_BYTES), err);
    }
    return hstore_end(rc, &b, &r->out, err);
}

/* A NULL of type record gives NULL. The binder passes that type wherever stored data may depend on
 * this result (expose_row_type). */
ROW_KERNEL(hstore_from_record)
{
    if (r->arg[0].null && type_is_named_row(r->call->arg_types[0]))
        return give_field_names(r, r->call->arg_types[0], err);

    struct record record;
    struct record_field f;
    if (r->arg[0].null || !record_open(&r->arg[0].u.bytes, &record))
        return give_null(r);
    struct hstore_builder b = hstore_begin(r->arena);
    int rc = 0;
    for (uint32_t i = 1; !rc && record_next(&record, &f); i++) {
        const char *name = f.name_len ? f.name : arena_printf(r->arena, "f%u", i);
        struct datum value = f.value;
        buf_reset(r->text);
        if (!value.null && !(rc = type_out(r->call->env, f.type, &f.value, r->text, err)))
            value = form_bytes(r->text->data, r->text->len, r->arena);
        if (!rc)
            rc = hstore_add(&b, datum_bytes(name, f.name_len ? f.name_len : (uint32_t)strlen(name)),
                            value, err);
    }
    return hstore_end(rc, &b, &r->out, err);
}

/* Appends one quoted field of a record literal. For a NULL field, the caller writes nothing
 * instead. */
static void put_field(const uint8_t *text, size_t len, struct buf *out)
{
    buf_put_u8(out, '"');
    for (size_t i = 0; i < len && !compute_byte(i); i++) {
        buf_put(out, "\\", text[i] == '"' || text[i] == '\\');
        buf_put_u8(out, text[i]);
    }
    buf_put_u8(out, '"');
}

/* populate_record(row, hstore) returns the row with the fields named in the hstore replaced. It
 * builds and parses a record literal, so length limits and domain constraints are checked as for
 * any input. */
ROW_KERNEL(hstore_populate_record)
{
    const struct user_type_names *names;
    struct user_field *fields;
    struct record old = {0};
    struct record_field f = {0};
    uint32_t type = r->call->result_type, at;
    if (!type_is_named_row(type))
        return err_set(err, ERR_DATATYPE_MISMATCH, "first argument must be a rowtype");
    if (r->arg[1].null)
        return give(r, r->arg[0]);
    int rc = user_type_names(r->call->env, &names, err);
    uint32_t n = rc ? 0 : names->fields_of(r->call->env->names_ctx, type, r->arena, &fields);
    bool has_old = !r->arg[0].null && record_open(&r->arg[0].u.bytes, &old);
    struct buf text = compute_buf();
    buf_put_u8(r->text, '(');
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct datum key = datum_bytes(fields[i].name, (uint32_t)strlen(fields[i].name));
        if (!has_old || !record_next(&old, &f))
            f.value.null = true;
        if (find(store_at(r, 1), &key, &at))
            f = (struct record_field){.type = TYPE_TEXT, .value = hstore_value(store_at(r, 1), at)};
        buf_put(r->text, ",", i > 0);
        buf_reset(&text);
        if (!f.value.null && !(rc = type_out(r->call->env, f.type, &f.value, &text, err)))
            put_field(text.data, text.len, r->text);
    }
    buf_put_u8(r->text, ')');
    buf_done(&text);
    return rc ? rc
              : type_in(r->call->env, type, -1, buf_text(r->text), r->text->len, r->arena, &r->out,
                        err);
}

/* ---- parts ----------------------------------------------------------------------------------- */

ROW_KERNEL(hstore_defined)
{
    uint32_t at;
    return give_bool(r, find(store_at(r, 0), &r->arg[1], &at) &&
                            !hstore_value(store_at(r, 0), at).null);
}

ROW_KERNEL(hstore_slice_to_array)
{
    struct array keys = array_at(r, 1);
    struct array_builder values;
    int rc = 0;
    array_begin(&values, TYPE_TEXT);
    if (keys.n_dims)
        array_shape(&values, keys.n_dims, keys.dims, keys.lower);
    for (uint32_t i = 0, at; !rc && i < keys.n; i++) {
        struct datum key = next_text(&keys), value = datum_null(PHYS_BYTES);
        if (find(store_at(r, 0), &key, &at))
            value = hstore_value(store_at(r, 0), at);
        array_add(&values, &value);
        rc = type_check_room(r->arena, values.bytes.len, err);
    }
    return give_array(r, &values, rc);
}

ROW_KERNEL(hstore_slice_to_hstore)
{
    struct array keys = array_at(r, 1);
    struct hstore_builder b = hstore_begin(r->arena);
    int rc = 0;
    for (uint32_t i = 0, at; !rc && i < keys.n && !compute_over(1); i++) {
        struct datum key = next_text(&keys);
        if (find(store_at(r, 0), &key, &at))
            rc = hstore_add(&b, key, hstore_value(store_at(r, 0), at), err);
    }
    return hstore_end(rc, &b, &r->out, err);
}

/* hstore - text[]: removes the listed keys. The array can have any number of dimensions, which the
 * operator of jsonb does not allow. */
ROW_KERNEL(hstore_delete_array)
{
    struct array keys = array_at(r, 1);
    struct datum args[2] = {r->arg[0], r->arg[1]};
    if (keys.n_dims > 1) {
        struct array_builder flat;
        array_begin(&flat, TYPE_TEXT);
        for (uint32_t i = 0; i < keys.n && !compute_over(1); i++) {
            struct datum key = next_text(&keys);
            array_add(&flat, &key);
        }
        args[1] = array_end(&flat, r->arena);
    }

    return kern_row_call(r, FN_JSONB_DELETE_JSONB_TEXT_ARRAY, args, &r->out, err);
}

/* hstore - hstore: removes the key/value pairs that also appear in the second argument. */
ROW_KERNEL(hstore_delete_hstore)
{
    struct jsonb h = store_at(r, 0), other = store_at(r, 1);
    struct hstore_builder b = hstore_begin(r->arena);
    int rc = 0;
    for (uint32_t i = 0, at; !rc && i < jsonb_count(h) && !compute_over(1); i++) {
        struct datum key = hstore_key(h, i);
        if (!find(other, &key, &at) || jsonb_compare(jsonb_item(h, i), jsonb_item(other, at)))
            rc = hstore_add(&b, key, hstore_value(h, i), err);
    }
    return hstore_end(rc, &b, &r->out, err);
}

static int give_texts(struct kern_row *r, bool keys, bool values, bool as_matrix)
{
    struct jsonb h = store_at(r, 0);
    struct array_builder texts;
    array_begin(&texts, TYPE_TEXT);
    if (as_matrix && jsonb_count(h))
        array_shape(&texts, 2, (int32_t[]){(int32_t)jsonb_count(h), 2}, (int32_t[]){1, 1});
    for (uint32_t i = 0; i < jsonb_count(h) && !compute_over(1); i++) {
        const struct datum key = hstore_key(h, i), value = hstore_value(h, i);
        if (keys)
            array_add(&texts, &key);
        if (values)
            array_add(&texts, &value);
    }
    return give_array(r, &texts, 0);
}
ROW_KERNEL(hstore_akeys)
{
    return give_texts(r, true, false, false);
}
ROW_KERNEL(hstore_avals)
{
    return give_texts(r, false, true, false);
}
ROW_KERNEL(hstore_to_array)
{
    return give_texts(r, true, true, false);
}
ROW_KERNEL(hstore_to_matrix)
{
    return give_texts(r, true, true, true);
}

ROW_KERNEL(hstore_each)
{
    struct jsonb h = store_at(r, 0);
    struct array_builder rows;
    int rc = 0;
    array_begin(&rows, TYPE_RECORD);
    for (uint32_t i = 0; !rc && i < jsonb_count(h); i++) {
        kern_row_add_record(r, &rows, (struct datum[]){hstore_key(h, i), hstore_value(h, i)});
        rc = type_check_room(r->arena, rows.bytes.len, err);
    }
    return give_array(r, &rows, rc);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

ROW_KERNEL(hstore_to_jsonb)
{
    return give(r, r->arg[0]);
}
ROW_KERNEL(hstore_to_json)
{
    int rc = jsonb_out(store_at(r, 0), false, r->text, err);
    return rc ? rc : give_text(r);
}

/* Writes an hstore value as JSON for hstore_to_json_loose. "t" and "f" become booleans, and a valid
 * JSON number is written without quotes. */
static void put_loose(const struct datum *value, struct buf *out)
{
    const uint8_t *p = view_data(&value->u.bytes);
    uint32_t len = value->null ? 0 : value->u.bytes.len;
    struct err no_number;
    if (value->null || (len == 1 && (*p == 't' || *p == 'f')))
        buf_put_text(out, value->null ? "null" : *p == 't' ? "true" : "false");
    else if (len && (*p == '-' || form_is_digit(*p)) && form_is_digit(p[len - 1]) &&
             json_check(p, len, &no_number) == 0)
        buf_put(out, p, len);
    else
        json_put_string(p, len, out);
}

ROW_KERNEL(hstore_to_json_loose)
{
    struct jsonb h = store_at(r, 0);
    buf_put_u8(r->text, '{');
    for (uint32_t i = 0; i < jsonb_count(h) && !compute_over(2); i++) {
        struct jsonb key = jsonb_key(h, i);
        struct datum value = hstore_value(h, i);
        buf_put_text(r->text, i ? ", " : "");
        json_put_string(key.at, key.len, r->text);
        buf_put_text(r->text, ": ");
        put_loose(&value, r->text);
    }
    buf_put_u8(r->text, '}');
    if (r->call->result_type == TYPE_JSONB)
        return jsonb_in(buf_text(r->text), r->text->len, r->arena, &r->out, err);
    return give_text(r);
}
