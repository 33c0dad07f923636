/* JSON_OBJECT, JSON_ARRAY, JSON_SCALAR, IS JSON, and JSON(... WITH UNIQUE KEYS). */
#include "types/func/input_error.h"
#include "types/func/json/json_query.h"
#include "types/func/json/json_unique.h"
#include "types/func/json/kern_json.h"
#include "types/func/kern_row.h"
#include "types/type/type_module.h"

static int put_container(const struct func_call *call, uint32_t row, int32_t flags,
                         struct buf *text, struct err *err)
{
    bool is_object = flags & JSON_MAKES_OBJECT;
    buf_reset(text);
    buf_put_u8(text, is_object ? '{' : '[');
    for (uint32_t i = 1 + is_object; i < call->n_args; i += 1 + is_object) {
        struct datum key = vec_datum(&call->args[i - 1], row),
                     value = vec_datum(&call->args[i], row);
        bool is_omitted = value.null && (flags & JSON_OMITS_NULLS);
        if (is_object && key.null && (flags & JSON_BECOMES_BINARY))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "argument %u: key must not be null",
                           i - 1);
        if (is_omitted)
            continue;
        if (is_object && key.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                           "null value not allowed for object key");
        buf_put_text(text, text->len > 1 ? ", " : "");
        if (is_object && json_put_value(call->env, call->arg_types[i - 1], &key, true, text, err))
            return err->code;
        buf_put_text(text, is_object ? " : " : "");
        if (json_put_value(call->env, call->arg_types[i], &value, false, text, err) ||
            type_check_room(call->arena, text->len, err))
            return err->code;
    }
    buf_put_u8(text, is_object ? '}' : ']');
    return 0;
}

/* Leaves `text` empty if the result is null. */
static int construct(const struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    int32_t flags = arg_i32(call, 0, row);
    if (flags & JSON_MAKES_SCALAR) {
        struct datum value = vec_datum(&call->args[1], row);
        buf_reset(text);
        return value.null ? 0
                          : json_put_value(call->env, call->arg_types[1], &value, false, text, err);
    }
    /* An omitted member counts as a duplicate too. */
    if ((flags & JSON_NEEDS_UNIQUE) &&
        (put_container(call, row, flags & ~JSON_OMITS_NULLS, text, err) ||
         json_unique_check(text->data, text->len, false, call->arena, err)))
        return err->code;
    return put_container(call, row, flags, text, err);
}

static int write_constructed(struct func_call *call, uint32_t row, struct buf *text,
                             struct err *err)
{
    int rc = construct(call, row, text, err);
    if (!rc && !text->len)
        out_null(call, row);
    return rc;
}

KERNEL(json_construct)
{
    return kern_write_texts(call, write_constructed, err);
}

ROW_KERNEL(json_unique)
{
    int rc = json_unique_check(row_data(r, 0), row_len(r, 0), true, r->arena, err);
    return rc ? rc : give(r, r->arg[0]);
}

ROW_KERNEL(is_json)
{
    struct json_reader reader;
    json_open(&reader, row_data(r, 0), row_len(r, 0), false);
    int rc = json_next(&reader, err);
    bool has_kind = !rc && (r->arg[1].u.i32 >> reader.event & 1);
    json_close(&reader);
    if (has_kind)
        rc = r->arg[2].u.b ? json_unique_check(row_data(r, 0), row_len(r, 0), true, r->arena, err)
                           : json_check(row_data(r, 0), row_len(r, 0), err);
    if (rc && !input_error_is_soft(err))
        return rc;
    err_clear(err);
    return give_bool(r, has_kind && !rc);
}
