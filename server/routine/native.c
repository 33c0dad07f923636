/* native.c: the arguments and results of the functions in language C. */
#include "server/routine/native.h"

#include "base/runtime/compute.h"
#include "types/type/type_module.h"

#define NATIVE(library, symbol, inputs, required, result, function) extern native_fn function;
#include "types/builtin/native.def"
#undef NATIVE

/* The positions are those of routine_native_of. */
static native_fn *const natives[] = {
    NULL,
#define NATIVE(library, symbol, inputs, required, result, function) function,
#include "types/builtin/native.def"
#undef NATIVE
};

const struct datum *native_arg(struct native_call *call, uint32_t index)
{
    return &call->frame->slots[index].value.datum;
}

const char *native_text_arg(struct native_call *call, uint32_t index)
{
    const struct bytes_view *text = &native_arg(call, index)->u.bytes;
    return arena_strndup(&call->arena, (const char *)view_data(text), text->len);
}

int native_read(struct native_call *call, const struct row *row, uint32_t column,
                struct arena *arena, const char **out, struct err *err)
{
    struct frame *f = call->frame;
    struct buf text = {0};
    *out = NULL;
    if (row->values[column].null)
        return 0;
    bool computes = compute_open(f->task);
    int rc =
        type_out(&f->host.host.env, row->columns[column].type, &row->values[column], &text, err);
    if (!rc)
        rc = type_check_room(arena, text.len, err);
    if (!rc)
        *out = arena_strdup(arena, buf_text(&text));
    compute_close(f->task, computes);
    buf_done(&text);
    return rc;
}

int native_return(struct native_call *call, const char *const *texts, struct err *err)
{
    struct frame *f = call->frame;
    const struct shape *shape = call->result;
    struct datum *values = arena_array(&f->scratch, struct datum, shape->n);
    struct routine_column *columns =
        arena_memdup(&f->scratch, shape->columns, shape->n * sizeof *columns);
    bool computes = compute_open(f->task);
    int rc = compute_check(shape->n, err);
    for (uint32_t i = 0; !rc && i < shape->n; i++) {
        struct routine_column *column = &columns[i];
        column->domain = 0; /* The value has yet to be checked against the domain. */
        values[i] = null_of(column->type);
        if (texts[i])
            rc = type_in(&f->host.host.env, column->type, column->typmod, texts[i],
                         strlen(texts[i]), &f->scratch, &values[i], err);
    }
    compute_close(f->task, computes);
    if (!rc)
        rc = result_add_row(f, &(struct row){shape->n, columns, values}, err);
    arena_reset(&f->scratch);
    return rc;
}

int native_return_value(struct native_call *call, const struct datum *value, struct err *err)
{
    struct frame *f = call->frame;
    return slot_put(f, &f->slots[f->routine->pl.result_var], value, err);
}

int native_check_column(struct native_call *call, const char *function, uint32_t index,
                        const struct routine_column *source, struct err *err)
{
    uint32_t declared = call->result->columns[index].type;
    int32_t typmod = call->result->columns[index].typmod;
    if (declared == source->type && (typmod < 0 || typmod == source->typmod))
        return 0;
    err_set(err, ERR_DATATYPE_MISMATCH, "invalid %s return type", function);
    if (declared == source->type)
        return err_detail(err, "Return column %u has another length or precision than its source.",
                          index + 1);
    return err_detail(err, "Return column %u must have type %s, not type %s.", index + 1,
                      type_name(source->type, &call->arena), type_name(declared, &call->arena));
}

int native_run(struct frame *f, struct err *err)
{
    const struct cat_function *function = f->routine->object->function;
    const struct slot *result = &f->slots[f->routine->pl.result_var];
    struct native_call call = {f, result->shape};
    uint32_t native = routine_native_of(function);
    if (bug_if(!native, err))
        return err->code;
    if (function->returns_set && !result->is_row)
        return err_set(err, ERR_DATATYPE_MISMATCH, "return type must be a row type");
    if (function->returns_set && !result->keeps_shape)
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "function returning record called in context that cannot accept type record");
    for (uint32_t i = 0; i < function->n_params; i++)
        if (cat_param_is_input(&function->params[i]) && f->slots[call.n_args++].value.datum.null &&
            !routine_native_takes_null(function, i))
            return 0;
    arena_init(&call.arena, &f->s->routines->account);
    int rc = natives[native](&call, err);
    arena_done(&call.arena);
    return rc;
}
