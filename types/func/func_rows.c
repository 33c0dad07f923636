/* Calls set-returning kernels and iterates over their rows. */
#include "types/func/func_rows.h"

#include "base/runtime/compute.h"
#include "types/type/record.h"

bool func_rows_is(uint32_t func)
{
    const struct func_info *f = func_info(func);
    return f && f->kernel && (f->flags & FUNC_RETSET);
}

bool func_rows_takes_nulls(uint32_t func)
{
    return func_rows_is(func) && !(func_info(func)->flags & FUNC_STRICT);
}

int func_rows_open(struct array *rows, uint32_t func, const struct type_env *env,
                   struct expr_host *host, struct host_pages *pages, const struct datum *args,
                   uint32_t n, struct arena *arena, struct err *err)
{
    const struct func_info *f = func_info(func);
    struct vec *vecs = arena_array(arena, struct vec, n + 1), out;
    for (uint32_t k = 0; k < n; k++)
        vec_const(&vecs[k], &args[k], 1, arena);
    vec_alloc(&out, PHYS_BYTES, 1, arena);
    struct func_state *state = NULL;
    struct func_call call = {.info = f,
                             .args = vecs,
                             .arg_types = f->args,
                             .n_args = n,
                             .result_type = TYPE_ANYARRAY,
                             .n = 1,
                             .out = &out,
                             .arena = arena,
                             .keep = arena,
                             .state = &state,
                             .host = host,
                             .pages = pages,
                             .env = env ? env : &type_env_default};
    int rc = f->kernel(&call, err);
    if (state && state->done)
        state->done(state);
    if (!rc && bug_if(!array_open(out.data, rows), err))
        rc = err->code;
    return rc;
}

bool func_rows_next(struct array *rows, struct arena *arena, struct datum *out)
{
    struct datum row;
    struct record record;
    struct record_field field;
    if (!array_next(rows, &row))
        return false;
    if (rows->elem != TYPE_RECORD || !record_open(&row.u.bytes, &record)) {
        *out = compute_copy_datum(&row, arena);
        return true;
    }
    for (uint32_t i = 0; i < FUNC_ROWS_VALUES_MAX && record_next(&record, &field); i++)
        out[i] = compute_copy_datum(&field.value, arena);
    return true;
}
