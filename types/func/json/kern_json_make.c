/* Kernels that make json and jsonb of other values. */
#include "types/func/json/kern_json.h"

/* ---- of one value -------------------------------------------------------------------------- */

static int put_rows(struct func_call *call, bool structured, struct err *err)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum d = vec_datum(&call->args[0], row);
        buf_reset(&text);
        bool lines = call->n_args > 1 && arg_bool(call, 1, row);
        int rc = structured ? json_put_lines(call->env, call->arg_types[0], &d, lines, &text, err)
                            : json_put_value(call->env, call->arg_types[0], &d, false, &text, err);
        if (rc) {
            buf_done(&text);
            return fail_row(call, i, rc);
        }
        out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    return 0;
}

KERNEL(to_json)
{
    return put_rows(call, false, err);
}
KERNEL(array_to_json)
{
    return put_rows(call, true, err);
}
KERNEL(array_to_json_pretty)
{
    return put_rows(call, true, err);
}
KERNEL(row_to_json)
{
    return put_rows(call, true, err);
}
KERNEL(row_to_json_pretty)
{
    return put_rows(call, true, err);
}

/* A kernel's loop over rows that each build one jsonb. */
typedef int build_row(struct func_call *call, uint32_t row, struct jsonb_builder *b,
                      struct err *err);

static int build_rows(struct func_call *call, build_row *build, struct err *err)
{
    struct arena scratch;
    arena_init(&scratch, call->arena->account);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct jsonb_builder b;
        jsonb_build(&b, &scratch);
        rc = build(call, row, &b, err);
        if (rc) {
            call->failed = i;
            jsonb_build_abandon(&b);
        } else {
            struct datum d = jsonb_build_done(&b);
            out_bytes(call, row, view_data(&d.u.bytes), d.u.bytes.len);
        }
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}

static int value_row(struct func_call *call, uint32_t row, struct jsonb_builder *b, struct err *err)
{
    struct datum d = vec_datum(&call->args[0], row);
    return json_add_value(call->env, call->arg_types[0], &d, false, b, err);
}

KERNEL(to_jsonb)
{
    return build_rows(call, value_row, err);
}

/* ---- of arguments -------------------------------------------------------------------------- */

static int check_even(const struct func_call *call, struct err *err)
{
    if (call->n_args % 2 == 0)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "argument list must have even number of elements");
    return err_hint(err, "The arguments of %s() must consist of alternating keys and values.",
                    call->info->name);
}

static int list_row(struct func_call *call, uint32_t row, struct jsonb_builder *b, struct err *err)
{
    bool object = strcmp(call->info->name, "jsonb_build_object") == 0;
    int rc = object ? check_even(call, err) : 0;
    jsonb_build_begin(b, object ? JSON_OBJECT : JSON_ARRAY);
    for (uint32_t k = 0; rc == 0 && k < call->n_args; k++) {
        struct datum d = vec_datum(&call->args[k], row);
        bool key = object && k % 2 == 0;
        if (key && d.null)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "argument %u: key must not be null",
                           k + 1);
        rc = json_add_value(call->env, call->arg_types[k], &d, key, b, err);
    }
    return rc ? rc : jsonb_build_end(b, err);
}

KERNEL(jsonb_build_array)
{
    return build_rows(call, list_row, err);
}
KERNEL(jsonb_build_array_noargs)
{
    return build_rows(call, list_row, err);
}
KERNEL(jsonb_build_object)
{
    return build_rows(call, list_row, err);
}
KERNEL(jsonb_build_object_noargs)
{
    return build_rows(call, list_row, err);
}

static int put_list(struct func_call *call, uint32_t row, bool object, struct buf *text,
                    struct err *err)
{
    int rc = object ? check_even(call, err) : 0;
    buf_put_u8(text, object ? '{' : '[');
    for (uint32_t k = 0; rc == 0 && k < call->n_args; k++) {
        struct datum d = vec_datum(&call->args[k], row);
        bool key = object && k % 2 == 0;
        if (key && d.null && call->env->pg_version == PG_18)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "null value not allowed for object key");
        if (key && d.null) {
            err_set(err, ERR_INVALID_PARAMETER_VALUE, "argument %u cannot be null", k + 1);
            return err_hint(err, "Object keys should be text.");
        }
        if (k)
            buf_put_text(text, object && !key ? " : " : ", ");
        rc = json_put_value(call->env, call->arg_types[k], &d, key, text, err);
        if (rc == 0)
            rc = type_check_size(text->len, err);
    }
    buf_put_u8(text, object ? '}' : ']');
    return rc;
}

static int list_rows(struct func_call *call, bool object, struct err *err)
{
    struct buf text = compute_buf();
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        buf_reset(&text);
        rc = put_list(call, row, object, &text, err);
        if (rc)
            call->failed = i;
        else
            out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    return rc;
}

KERNEL(json_build_array)
{
    return list_rows(call, false, err);
}
KERNEL(json_build_array_noargs)
{
    return list_rows(call, false, err);
}
KERNEL(json_build_object)
{
    return list_rows(call, true, err);
}
KERNEL(json_build_object_noargs)
{
    return list_rows(call, true, err);
}

/* ---- of arrays of text --------------------------------------------------------------------- */

static int bad_shape(const char *what, struct err *err)
{
    return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "%s", what);
}

/* {k, v, k, v} or {{k, v}, {k, v}}; or keys and values in arrays of their own. */
static int open_pairs(struct func_call *call, uint32_t row, struct array *keys,
                      struct array *values, struct err *err)
{
    if (!array_open(arg_bytes(call, 0, row), keys) ||
        !array_open(arg_bytes(call, call->n_args - 1, row), values))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (call->n_args == 2) {
        if (keys->n_dims > 1 || keys->n_dims != values->n_dims)
            return bad_shape("wrong number of array subscripts", err);
        return keys->n == values->n ? 0 : bad_shape("mismatched array dimensions", err);
    }
    if (keys->n_dims > 2)
        return bad_shape("wrong number of array subscripts", err);
    if (keys->n_dims == 1 && keys->n % 2)
        return bad_shape("array must have even number of elements", err);
    return keys->n_dims == 2 && keys->dims[1] != 2 ? bad_shape("array must have two columns", err)
                                                   : 0;
}

static int next_pair(struct func_call *call, struct array *keys, struct array *values,
                     struct datum *key, struct datum *value, bool *more, struct err *err)
{
    *more = array_next(keys, key) && array_next(call->n_args == 2 ? values : keys, value);
    if (*more && key->null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key");
    return 0;
}

static int put_pairs(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    struct array keys, values;
    struct datum k, v;
    bool more;
    int rc = open_pairs(call, row, &keys, &values, err);
    buf_put_u8(text, '{');
    while (rc == 0 && (rc = next_pair(call, &keys, &values, &k, &v, &more, err)) == 0 && more) {
        if (text->len > 1)
            buf_put_text(text, ", ");
        json_put_string(view_data(&k.u.bytes), k.u.bytes.len, text);
        buf_put_text(text, v.null ? " : null" : " : ");
        if (!v.null)
            json_put_string(view_data(&v.u.bytes), v.u.bytes.len, text);
    }
    buf_put_u8(text, '}');
    return rc;
}

KERNEL(json_object)
{
    return kern_write_texts(call, put_pairs, err);
}
KERNEL(json_object_two_arg)
{
    return kern_write_texts(call, put_pairs, err);
}

static int pair_row(struct func_call *call, uint32_t row, struct jsonb_builder *b, struct err *err)
{
    struct array keys, values;
    struct datum k, v;
    bool more;
    int rc = open_pairs(call, row, &keys, &values, err);
    jsonb_build_begin(b, JSON_OBJECT);
    while (rc == 0 && (rc = next_pair(call, &keys, &values, &k, &v, &more, err)) == 0 && more) {
        jsonb_build_key(b, view_data(&k.u.bytes), k.u.bytes.len);
        rc = json_add_value(call->env, TYPE_TEXT, &v, false, b, err);
    }
    return rc ? rc : jsonb_build_end(b, err);
}

KERNEL(jsonb_object)
{
    return build_rows(call, pair_row, err);
}
KERNEL(jsonb_object_two_arg)
{
    return build_rows(call, pair_row, err);
}
