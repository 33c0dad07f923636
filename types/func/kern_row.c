/* The loop that runs row-at-a-time kernels, and helper functions for those kernels. */
#include "types/func/kern_row.h"

#include "base/runtime/env.h"
#include "base/utf8.h"
#include "types/func/isolated_batch.h"
#include "types/func/kern.h"
#include "types/type/numeric/numeric.h"
#include "types/type/record.h"
#include "types/type/type_module.h"

static int put_result(struct kern_row *r, uint32_t row, struct err *err)
{
    struct func_call *call = r->call;
    if (r->out.null) {
        vec_set_null(call->out, row, call->arena);
        return 0;
    }
    /* Rows may use different numeric representations, but the output vector has only one. */
    if (call->result_type == TYPE_NUMERIC) {
        struct numeric n;
        numeric_open(&r->out, r->arena, &n);
        r->out = numeric_close_num(&n, r->arena);
    }
    if (r->out.kind != PHYS_BYTES) {
        vec_put(call->out, row, &r->out, call->arena);
        return compute_check(1, err);
    }
    int rc = type_check_room(call->arena, r->out.u.bytes.len, err);
    if (!rc)
        ((struct bytes_view *)call->out->data)[row] =
            compute_copy_datum(&r->out, call->arena).u.bytes;
    return rc;
}

KERNEL(rows)
{
    if (bug_if(call->n_args > KERN_ROW_ARGS_MAX, err))
        return err->code;
    struct arena arena;
    struct buf text = compute_buf();
    arena_init(&arena, call->arena->account);
    struct kern_row r = {.call = call, .arena = &arena, .text = &text};
    int rc = 0, earlier_code = err->code;
    for (uint32_t i = 0; !rc && i < call->n; i++) {
        uint32_t row = call_row(call, i);
        for (uint32_t k = 0; k < call->n_args; k++)
            r.arg[k] = vec_datum(&call->args[k], row);
        r.n_args = call->n_args;
        r.out = (struct datum){.kind = call->out->kind, .dec_scale = -1};
        rc = call->info->row(&r, err);
        if (!rc)
            rc = put_result(&r, row, err);
        if (rc)
            call->failed = i;
        buf_reset(&text);
        if (arena.total_bytes)
            arena_reset(&arena);
    }
    buf_done(&text);
    arena_done(&arena);
    if (rc != ISOLATED_BATCH_REQUIRED)
        return rc;

    err->code = earlier_code; /* The error of another instruction must survive a success. */
    return isolated_batch_run_rest(call, call->failed, err);
}

int kern_row_call(struct kern_row *r, uint32_t func, const struct datum *args, struct datum *out,
                  struct err *err)
{
    const struct func_info *f = func_info(func);
    struct vec *vecs = arena_array(r->arena, struct vec, f->n_args + 1), *answer = vecs + f->n_args;
    for (uint32_t k = 0; k < f->n_args; k++)
        vec_const(&vecs[k], &args[k], 1, r->arena);
    vec_alloc(answer, (enum phys_kind)type_info(f->result)->phys, 1, r->arena);
    struct func_state *state = NULL;
    struct func_call call = {.info = f,
                             .args = vecs,
                             .arg_types = f->args,
                             .n_args = f->n_args,
                             .result_type = f->result,
                             .result_typmod = -1,
                             .n = 1,
                             .out = answer,
                             .arena = r->arena,
                             .keep = r->arena,
                             .state = &state,
                             .env = r->call->env,
                             .host = r->call->host,
                             .task = r->call->task};
    int rc = type_module_outcome(f->kernel(&call, err), err);
    if (state && state->done)
        state->done(state);
    if (!rc)
        *out = vec_datum(answer, 0);
    return rc;
}

int kern_row_random(struct kern_row *r, void *out, size_t len, struct err *err)
{
    if (!r->call->task)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not available here",
                       r->call->info->name);
    env_random(r->call->task->env, out, len);
    return 0;
}

const char *row_name(const struct kern_row *r, uint32_t arg)
{
    enum { NAME_BYTES_MAX = 1024 };
    const char *text = (const char *)row_data(r, arg);
    return arena_strndup(r->arena, text, utf8_cut(text, row_len(r, arg), NAME_BYTES_MAX));
}

const char *kern_row_options(const struct kern_row *r, uint32_t arg, struct err *err)
{
    enum { OPTIONS_BYTES_MAX = 256 * 1024 };
    if (arg >= r->n_args)
        return "";
    if (row_len(r, arg) <= OPTIONS_BYTES_MAX)
        return arena_strndup(r->arena, (const char *)row_data(r, arg), row_len(r, arg));
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the options of %s take more than %d bytes",
            r->call->info->name, OPTIONS_BYTES_MAX);
    return NULL;
}

int kern_row_setting(struct kern_row *r, const char *name, const char **out, struct err *err)
{
    enum { CURRENT_SETTING_MISSING_OK = 3294 };
    struct datum value, args[] = {datum_bytes(name, (uint32_t)strlen(name)),
                                  {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = true}};
    int rc = kern_row_call(r, CURRENT_SETTING_MISSING_OK, args, &value, err);
    if (rc)
        return rc;
    const struct bytes_view *v = &value.u.bytes;
    *out = value.null ? NULL : arena_strndup(r->arena, (const char *)view_data(v), v->len);
    return 0;
}

int give_array(struct kern_row *r, struct array_builder *b, int rc)
{
    if (rc)
        array_abandon(b);
    else
        r->out = array_end(b, r->arena);
    return rc;
}

void kern_row_add_record(struct kern_row *r, struct array_builder *b, const struct datum *values)
{
    const struct func_out *outs = NULL;
    uint32_t n = func_outs(r->call->info->oid, &outs);
    struct buf bytes = compute_buf();
    record_begin(&bytes, n);
    for (uint32_t i = 0; i < n; i++)
        record_add(&bytes, outs[i].type, outs[i].name, (uint32_t)strlen(outs[i].name), &values[i]);
    struct datum row = datum_bytes(bytes.data, (uint32_t)bytes.len);
    array_add(b, &row);
    buf_done(&bytes);
}
