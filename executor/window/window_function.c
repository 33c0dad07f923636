/* window_function.c: the window functions that are not aggregates. */
#include "base/runtime/compute.h"
#include "executor/window/window_int.h"

/* Row numbers that stand for a null and for the default argument of lag and lead. */
enum { ROW_NULL = -1, ROW_DEFAULT = -2 };

static const struct vec *argument(const struct window_op *w, const struct window_call *call,
                                  uint32_t index)
{
    return index < call->plan->args.n ? &w->batch->cols[call->args[index]] : NULL;
}

/* ---- ranks ---- */

static void compute_ranks(const struct window_op *w, struct window_call *call, int64_t *ranks)
{
    const int64_t *start = w->partitions.start, *peer_start = w->peers->start;
    int64_t first = w->first, rank = call->rank;
    if (call->plan->func_oid == WIN_ROW_NUMBER)
        for (uint32_t i = 0; i < w->count; i++)
            ranks[i] = first + i - start[i] + 1;
    else if (call->plan->func_oid == WIN_RANK)
        for (uint32_t i = 0; i < w->count; i++)
            ranks[i] = peer_start[i] - start[i] + 1;
    else
        for (uint32_t i = 0; i < w->count; i++)
            ranks[i] = rank = start[i] == first + i ? 1 : rank + (peer_start[i] == first + i);
    call->rank = rank;
}

static int compute_fractions(struct window_op *w, const struct window_call *call, double *fractions,
                             struct err *err)
{
    if (window_look_ahead(w, &w->partitions, INT64_MAX, err) ||
        window_look_ahead(w, w->peers, INT64_MAX, err))
        return err->code;
    for (uint32_t i = 0; i < w->count; i++) {
        int64_t start = w->partitions.start[i], size = w->partitions.end[i] - start;
        if (call->plan->func_oid == WIN_CUME_DIST)
            fractions[i] = (double)(w->peers->end[i] - start) / (double)size;
        else
            fractions[i] = size > 1 ? (double)(w->peers->start[i] - start) / (double)(size - 1) : 0;
    }
    return 0;
}

/* As in PostgreSQL, the first bucket starts at the first row whose argument is not null. */
static int compute_buckets(struct window_op *w, struct window_call *call, struct vec *out,
                           struct err *err)
{
    const struct vec *counts = &w->batch->cols[call->args[0]];
    if (window_look_ahead(w, &w->partitions, INT64_MAX, err))
        return err->code;
    for (uint32_t i = 0; i < w->count; i++) {
        if (w->partitions.start[i] == w->first + i)
            call->rank = call->bucket_rows_left = 0;
        if (!call->rank && vec_is_null(counts, i)) {
            vec_set_null(out, i, w->batch->arena);
            continue;
        }
        if (!call->rank)
            call->bucket_count = vec_integer(counts, i);
        if (call->bucket_count <= 0) {
            err_set(err, ERR_INVALID_ARGUMENT_FOR_NTILE,
                    "argument of ntile must be greater than zero");
            window_fail_at(w, i, err);
            break;
        }
        if (!call->bucket_rows_left) {
            int64_t size = w->partitions.end[i] - w->partitions.start[i];
            call->bucket_rows_left =
                size / call->bucket_count + (call->rank++ < size % call->bucket_count);
        }
        call->bucket_rows_left--;
        ((int32_t *)out->data)[i] = (int32_t)call->rank;
    }
    return 0;
}

/* ---- values of other rows ---- */

static int find_shifted_rows(struct window_op *w, const struct window_call *call, int64_t *rows,
                             struct err *err)
{
    const struct vec *offsets = argument(w, call, 1);
    int64_t sign = call->plan->func_oid < WIN_LEAD ? -1 : 1, last = 0;
    int64_t missing = argument(w, call, 2) ? ROW_DEFAULT : ROW_NULL;
    for (uint32_t i = 0; i < w->count; i++) {
        int64_t offset = !offsets ? 1 : vec_is_null(offsets, i) ? 0 : vec_integer(offsets, i);
        rows[i] = w->first + i + sign * offset;
        last = rows[i] > last ? rows[i] : last;
    }
    if (window_look_ahead(w, &w->partitions, last + 1, err))
        return err->code;
    for (uint32_t i = 0; i < w->count; i++) {
        if (offsets && vec_is_null(offsets, i))
            rows[i] = ROW_NULL;
        else if (rows[i] < w->partitions.start[i] || rows[i] >= w->partitions.end[i])
            rows[i] = missing;
    }
    /* The offset of a later row may lead anywhere in its partition. */
    window_keep_from(w, offsets ? w->partitions.last_start : w->first + w->count - 1);
    return 0;
}

static int64_t find_nth(const struct window_span *spans, uint32_t span_count, int64_t nth)
{
    for (uint32_t i = 0; i < span_count; i++) {
        if (nth <= spans[i].to - spans[i].from)
            return spans[i].from + nth - 1;
        nth -= spans[i].to - spans[i].from;
    }
    return ROW_NULL;
}

static int find_frame_rows(struct window_op *w, struct window_call *call, int64_t *rows,
                           struct err *err)
{
    const struct vec *numbers = argument(w, call, 1);
    bool is_last = call->plan->func_oid == WIN_LAST_VALUE;
    struct window_frames frames;
    if (window_frame_find(w, call, &frames, err))
        return err->code;
    window_keep_from(w, is_last && !call->plan->exclude ? frames.to[w->count - 1] - 1
                                                        : frames.from[w->count - 1]);
    for (uint32_t i = 0; i < w->count; i++) {
        struct window_span spans[WINDOW_SPANS_MAX];
        uint32_t count = window_frame_spans(w, call, frames, i, spans);
        int64_t nth = numbers ? vec_integer(numbers, i) : 1;
        if (numbers && vec_is_null(numbers, i)) {
            rows[i] = ROW_NULL;
        } else if (nth <= 0) {
            err_set(err, ERR_INVALID_ARGUMENT_FOR_NTH_VALUE,
                    "argument of nth_value must be greater than zero");
            window_fail_at(w, i, err);
        } else {
            rows[i] = is_last && count ? spans[count - 1].to - 1 : find_nth(spans, count, nth);
        }
    }
    return 0;
}

static inline void copy_value(struct vec *to, uint32_t index, const struct vec *from, uint32_t row,
                              uint32_t type, struct arena *arena)
{
    bool is_alike = to->kind == from->kind && to->dec_scale == from->dec_scale;
    if (vec_is_null(from, row)) {
        vec_set_null(to, index, arena);
    } else if (is_alike && phys_width[to->kind] == 8) {
        memcpy((uint64_t *)to->data + index, (const uint64_t *)from->data + row, 8);
    } else if (is_alike && phys_width[to->kind] == 4) {
        memcpy((uint32_t *)to->data + index, (const uint32_t *)from->data + row, 4);
    } else if (!compute_over(1)) {
        struct datum value = vec_datum(from, row);
        vec_put_value(to, index, type, &value, arena);
    }
}

/* Fetches the call's first argument from the given rows. */
static int fetch_values(struct window_op *w, const struct window_call *call, const int64_t *rows,
                        struct vec *out, struct err *err)
{
    const struct vec *own = &w->batch->cols[call->args[0]];
    struct arena *arena = w->batch->arena;
    uint32_t type = call->plan->type_oid;
    vec_alloc(out, (enum phys_kind)own->kind, w->count, arena);
    out->dec_scale = own->dec_scale;
    for (uint32_t i = 0; i < w->count; i++) {
        if (rows[i] == ROW_NULL) {
            vec_set_null(out, i, arena);
        } else if (rows[i] == ROW_DEFAULT) {
            copy_value(out, i, &w->batch->cols[call->args[2]], i, type, arena);
        } else if (out->kind == PHYS_BYTES && i && rows[i] == rows[i - 1] &&
                   !vec_is_null(out, i - 1)) {
            ((struct bytes_view *)out->data)[i] = ((struct bytes_view *)out->data)[i - 1];
        } else {
            const struct window_chunk *chunk = window_input_chunk(&w->input, rows[i], err);
            if (!chunk)
                return err->code;
            copy_value(out, i, &chunk->batch->cols[call->args[0]],
                       (uint32_t)(rows[i] - chunk->first), type, arena);
        }
    }
    return compute_check(0, err);
}

int window_function_compute(struct window_op *w, struct window_call *call, struct vec *out,
                            struct err *err)
{
    uint32_t func = call->plan->func_oid;
    if (call->kernel)
        return window_kernel_compute(w, call, out, err);
    if (func <= WIN_DENSE_RANK) {
        vec_alloc(out, PHYS_INT64, w->count, w->batch->arena);
        compute_ranks(w, call, out->data);
        return 0;
    }
    if (func <= WIN_CUME_DIST) {
        vec_alloc(out, PHYS_FLOAT64, w->count, w->batch->arena);
        return compute_fractions(w, call, out->data, err);
    }
    if (func == WIN_NTILE) {
        vec_alloc(out, PHYS_INT32, w->count, w->batch->arena);
        return compute_buckets(w, call, out, err);
    }
    int64_t *rows = arena_alloc(&w->arena, w->count * sizeof *rows);
    if (func < WIN_FIRST_VALUE ? find_shifted_rows(w, call, rows, err)
                               : find_frame_rows(w, call, rows, err))
        return err->code;
    return fetch_values(w, call, rows, out, err);
}
