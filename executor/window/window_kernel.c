/* window_kernel.c: the window functions of extensions, whose kernels compute a whole partition. */
#include "base/runtime/compute.h"
#include "executor/window/window_int.h"
#include "types/type/type_module.h"

/* Copies the first argument of the rows into one array. */
static int collect_values(struct window_op *w, struct window_call *call, struct window_span rows,
                          struct datum *out, struct err *err)
{
    struct array_builder values;
    array_begin(&values, call->kernel->args[0]);
    for (int64_t row = rows.from; row < rows.to; row++) {
        const struct window_chunk *chunk = window_input_chunk(&w->input, row, err);
        if (!chunk || compute_check(1, err) ||
            type_check_room(&w->arena, 2 * values.bytes.len, err)) {
            array_abandon(&values);
            return err->code;
        }
        struct datum value =
            vec_datum(&chunk->batch->cols[call->args[0]], (uint32_t)(row - chunk->first));
        array_add(&values, &value);
    }
    *out = array_end(&values, &w->arena);
    return 0;
}

/* Computes the results of the partition that starts at row `index` of the step. */
static int run_kernel(struct window_op *w, struct window_call *call, uint32_t index,
                      struct err *err)
{
    struct window_span rows = {w->partitions.start[index], w->partitions.end[index]};
    struct func_call context = {.info = call->kernel};
    struct kern_row r = {&context, .n_args = call->kernel->n_args, .arena = &w->arena};
    arena_reset(&w->arena);
    for (uint32_t i = 1; i < r.n_args; i++)
        r.arg[i] = vec_datum(&w->batch->cols[call->args[i]], index);
    if (collect_values(w, call, rows, &r.arg[0], err) || call->kernel->row(&r, err))
        return err->code;

    arena_reset(&call->results_arena);
    struct datum results = compute_copy_datum(&r.out, &call->results_arena);
    if (compute_check(0, err))
        return err->code;
    bool is_whole =
        array_open(&results.u.bytes, &call->results) && call->results.n == rows.to - rows.from;
    return bug_if(!is_whole, err) ? err->code : 0;
}

int window_kernel_compute(struct window_op *w, struct window_call *call, struct vec *out,
                          struct err *err)
{
    if (window_look_ahead(w, &w->partitions, INT64_MAX, err))
        return err->code;

    vec_alloc(out, (enum phys_kind)out->kind, w->count, w->batch->arena);
    for (uint32_t i = 0; i < w->count; i++) {
        struct datum value;
        if (w->partitions.start[i] == w->first + i && run_kernel(w, call, i, err))
            return err->code;
        if (bug_if(!array_next(&call->results, &value), err))
            return err->code;
        if (value.null)
            vec_set_null(out, i, w->batch->arena);
        else
            vec_put_value(out, i, call->plan->type_oid, &value, w->batch->arena);
    }
    return 0;
}
