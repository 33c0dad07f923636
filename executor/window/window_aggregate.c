/* window_aggregate.c: aggregates over frames.
 *
 * If all frames of a step lie within a few batches, common aggregates run as one kernel
 * (agg_frames.h). Otherwise one state follows the frames. It grows while their start stays. When
 * the start moves, it is merged from two parts where that is exact, and else recomputed.
 */
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/aggregate/agg_fold.h"
#include "executor/window/window_int.h"
#include "types/func/aggregate/agg_combine.h"
#include "types/func/aggregate/agg_frames.h"

enum { SCRATCH_BYTES_MAX = 64 * 1024, KERNEL_ROWS_PER_FRAME = 8, KERNEL_ROWS_MIN = 128 };

/* A moving frame is a head, from its start to `middle`, and a tail that grows. Heads are serialized
 * states. They are computed backward: first for the start of each block of rows, and then for all
 * rows of the block in which the frame starts. Each row is added three times, whatever the width.
 *
 *     base      block    from      block       middle       to
 *      |          |       [ head     |            )[ tail    )
 */
struct slide {
    int64_t base, middle, to;
    int64_t block;    /* The number of the block that row_heads describes, or -1. */
    int64_t row_base; /* The row of the first of row_heads. */
    struct bytes_view *block_heads, *row_heads;
    uint8_t *tail, *spare;
    struct arena arena, row_arena, spare_arena;
};

struct window_aggregate {
    struct agg_call agg;
    struct program filter;
    struct vec *args;
    uint16_t *row_numbers; /* 0, 1, 2 and so on. */
    uint32_t row_number_count;
    bool has_kernel, may_slide;
    bool may_copy; /* A copy of the state stays valid when more rows are added to the state. */
    uint8_t *state;
    struct window_span held; /* The rows in the state. `from` is -1 if there is no state. */
    int64_t kept_row;        /* The input still has the rows from here on. */
    /* The state allocates in one arena while the step's copies may point into the other. */
    struct arena arenas[2];
    bool has_restarted; /* In this step. */
    struct arena scratch;
    struct slide slide;
};

static bool has_fixed_width(uint32_t type)
{
    const struct type_info *info = type_info(type);
    return info && info->phys != PHYS_BYTES;
}

int window_aggregate_open(struct window_op *w, struct window_call *call, struct err *err)
{
    struct exec *x = w->op.x;
    const struct plan_window_call *plan = call->plan;
    const struct plan_col *cols = plan_at(&x->plan->plan, w->op.plan->cols, struct plan_col);
    const struct agg_info *info = agg_info(plan->func_oid);
    struct window_aggregate *a = call->aggregate = op_alloc(x, sizeof *a);
    uint32_t *types = op_alloc(x, sizeof *types * (plan->args.n + 1));
    for (uint32_t k = 0; k < plan->args.n; k++)
        types[k] = cols[call->args[k]].type_oid;
    a->agg = (struct agg_call){.agg = info,
                               .arg_types = types,
                               .n_args = plan->args.n,
                               .result_type = plan->type_oid,
                               .env = x->expr_env.env ? x->expr_env.env : &type_env_default};
    a->args = op_alloc(x, sizeof *a->args * (plan->args.n + 1));
    agg_fold_prepare(x, &a->agg, true);
    a->state = op_alloc(x, a->agg.agg->state_bytes);
    arena_init(&a->scratch, x->env.account);
    window_aggregate_clear(a);
    if (program_open(x, plan->filter, &a->filter, err))
        return err->code;
    /* Sums of floats depend on their order, and collections grow with their rows. */
    bool is_float = types[0] == TYPE_FLOAT4 || types[0] == TYPE_FLOAT8;
    a->may_slide = !info->order_matters && (!is_float || info->sort_oper);
    a->may_copy =
        has_fixed_width(plan->type_oid) || (plan->type_oid == TYPE_NUMERIC && !info->sort_oper);
    a->has_kernel = OPTIMIZATION(window_frame_kernels) && !plan->exclude &&
                    (!a->filter.exec || program_pure(&a->filter)) && agg_has_frames(&a->agg);
    return 0;
}

void window_aggregate_clear(struct window_aggregate *aggregate)
{
    struct mem_account *account = aggregate->scratch.account;
    struct slide *slide = &aggregate->slide;
    struct arena *arenas[] = {&aggregate->arenas[0], &aggregate->arenas[1], &aggregate->scratch,
                              &slide->arena,         &slide->row_arena,     &slide->spare_arena};
    for (size_t i = 0; i < sizeof arenas / sizeof(struct arena *); i++) {
        arena_done(arenas[i]);
        arena_init(arenas[i], account);
    }
    aggregate->held = (struct window_span){-1, -1};
    aggregate->kept_row = slide->middle = 0;
}

/* ---- reading rows ---- */

/* Makes `view` the leading rows of a span that lie in one chunk and pass the filter, and advances
 * the span. Returns the chunk, or NULL with an error. */
static inline const struct window_chunk *select_rows(struct window_op *w,
                                                     struct window_aggregate *a,
                                                     struct window_span *span, struct batch *view,
                                                     struct err *err)
{
    const struct window_chunk *chunk = window_input_chunk(&w->input, span->from, err);
    if (!chunk)
        return NULL;
    if (a->row_number_count < chunk->batch->n_rows) {
        a->row_number_count = a->row_numbers ? BATCH_ROWS : chunk->batch->n_rows;
        a->row_numbers = op_alloc(w->op.x, a->row_number_count * sizeof *a->row_numbers);
        for (uint32_t i = 0; i < a->row_number_count; i++)
            a->row_numbers[i] = (uint16_t)i;
    }
    if (a->scratch.total_bytes > SCRATCH_BYTES_MAX)
        arena_reset(&a->scratch);
    uint32_t count = (uint32_t)((span->to < chunk->end ? span->to : chunk->end) - span->from), seen;
    *view = *chunk->batch;
    view->sel = a->row_numbers + (span->from - chunk->first);
    view->n_sel = count;
    view->arena = &a->scratch;
    span->from += count;
    if (a->filter.exec) {
        *view = batch_view(view, view->sel, count);
        if (program_filter(w->op.x, &a->filter, view, count, &seen, err))
            return NULL;
    }
    return compute_check(1 + count / 8, err) ? NULL : chunk;
}

static int add_rows(struct window_op *w, const struct window_call *call, const struct agg_call *agg,
                    void *state, struct window_span span, struct err *err)
{
    struct window_aggregate *a = call->aggregate;
    while (span.from < span.to) {
        struct batch view;
        if (!select_rows(w, a, &span, &view, err))
            return err->code;
        for (uint32_t k = 0; k < agg->n_args; k++)
            a->args[k] = view.cols[call->args[k]];
        if (agg_step(agg, a->args, view.sel, view.n_sel, NULL, 0, state, &a->scratch, err))
            return err->code;
    }
    return 0;
}

/* ---- kernels ---- */

/* Collects the argument of a span's rows in one vector, in which filtered rows are null. Leaves
 * `data` NULL unless all values have one representation of fixed width. */
static int load_values(struct window_op *w, const struct window_call *call, struct window_span span,
                       struct vec *out, struct err *err)
{
    static const struct vec no_argument = {.kind = PHYS_BYTES};
    bool has_argument = call->plan->args.n;
    const struct vec *own = has_argument ? &w->batch->cols[call->args[0]] : &no_argument;
    size_t width = phys_width[own->kind];
    int64_t base = span.from;
    *out = (struct vec){.kind = own->kind, .dec_scale = own->dec_scale};
    out->n = (uint32_t)(span.to - base);
    out->data = own->kind == PHYS_BYTES ? NULL : arena_alloc(&w->arena, (out->n + 1) * width);
    while (span.from < span.to) {
        struct batch view;
        int64_t first = span.from;
        const struct window_chunk *chunk = select_rows(w, call->aggregate, &span, &view, err);
        if (!chunk)
            return err->code;
        const struct vec *v = has_argument ? &chunk->batch->cols[call->args[0]] : &no_argument;
        uint32_t count = (uint32_t)(span.from - first), at = (uint32_t)(first - base);
        uint32_t skipped = (uint32_t)(first - chunk->first);
        if (v->kind != out->kind || v->dec_scale != out->dec_scale)
            out->data = NULL;
        if (out->data)
            memcpy((char *)out->data + at * width, (char *)v->data + skipped * width,
                   count * width);
        for (uint32_t i = 0, passed = 0; (v->valid || view.n_sel < count) && i < count; i++) {
            bool passes = passed < view.n_sel && view.sel[passed] == skipped + i;
            passed += passes;
            if (!passes || vec_is_null(v, skipped + i))
                vec_set_null(out, at + i, &w->arena);
        }
    }
    return 0;
}

static int try_kernel(struct window_op *w, const struct window_call *call,
                      struct window_frames frames, struct vec *out, bool *is_done, struct err *err)
{
    struct window_aggregate *a = call->aggregate;
    uint32_t last = w->count - 1;
    struct window_span span = {frames.from[0], frames.to[last]};
    /* A state that only grows is cheap, so the kernel pays only if it reads few rows again. */
    int64_t factor = frames.from[last] == span.from ? 1 : KERNEL_ROWS_PER_FRAME;
    if (!a->has_kernel || span.from < a->kept_row ||
        span.to - span.from > factor * w->count + KERNEL_ROWS_MIN)
        return 0;
    struct agg_frames input = {.count = w->count, .scratch = &w->arena};
    if (load_values(w, call, span, &input.values, err))
        return err->code;
    input.from = arena_alloc(&w->arena, w->count * sizeof *input.from);
    input.to = arena_alloc(&w->arena, w->count * sizeof *input.to);
    for (uint32_t i = 0; i <= last; i++) {
        input.from[i] = (uint32_t)(frames.from[i] - span.from);
        input.to[i] = (uint32_t)(frames.to[i] - span.from);
    }
    *is_done = agg_frames_accept(&a->agg, &input.values);
    return *is_done ? agg_frames_compute(&a->agg, &input, out, w->batch->arena, err) : 0;
}

/* ---- wide frames whose start moves ---- */

static struct agg_call call_in(const struct window_aggregate *a, struct arena *arena)
{
    struct agg_call agg = a->agg;
    agg.arena = arena;
    return agg;
}

static int merge_head(const struct agg_call *agg, void *state, const struct bytes_view *head,
                      struct err *err)
{
    return agg->agg->merge(agg, state, view_data(head), head->len, err);
}

/* Computes the head for every stride-th row of a span. `later` is the head at its end, or NULL. */
static int make_heads(struct window_op *w, const struct window_call *call, struct window_span span,
                      int64_t stride, const struct bytes_view *later, struct arena *arena,
                      struct bytes_view **out, struct err *err)
{
    struct slide *s = &call->aggregate->slide;
    struct agg_call agg = call_in(call->aggregate, &s->spare_arena);
    int64_t count = (span.to - span.from + stride - 1) / stride;
    struct bytes_view *heads = *out = arena_alloc(arena, (size_t)(count + 1) * sizeof *heads);
    struct buf bytes = compute_buf();
    int rc = 0;
    for (int64_t i = count; i-- > 0; later = &heads[i]) {
        struct window_span rows = {span.from + i * stride, span.to};
        span.to = rows.from;
        arena_reset(&s->spare_arena);
        agg_init(&agg, s->spare);
        rc = add_rows(w, call, &agg, s->spare, rows, err);
        if (rc || (later && (rc = merge_head(&agg, s->spare, later, err))))
            break;
        buf_reset(&bytes);
        agg.agg->serialise(&agg, s->spare, &bytes);
        heads[i] = view_copy(arena, bytes.data, (uint32_t)bytes.len);
        compute_tick(COMPUTE_BYTES(bytes.len));
    }
    buf_done(&bytes);
    return rc;
}

/* Adds the rows of a frame that is not empty to the aggregate's state. */
static int slide_to(struct window_op *w, const struct window_call *call, struct window_span frame,
                    struct err *err)
{
    struct window_aggregate *a = call->aggregate;
    struct slide *s = &a->slide;
    struct agg_call tail_agg = call_in(a, &s->arena);
    int64_t size = OPTIMIZATION(window_slide_block_rows);
    if (frame.from >= s->middle) {
        arena_reset(&s->arena);
        s->base = frame.from;
        s->middle = s->to = frame.to;
        s->block = -1;
        s->tail = arena_alloc(&s->arena, a->agg.agg->state_bytes);
        s->spare = arena_alloc(&s->arena, a->agg.agg->state_bytes);
        agg_init(&tail_agg, s->tail);
        if (make_heads(w, call, frame, size, NULL, &s->arena, &s->block_heads, err))
            return err->code;
    }
    int64_t block = (frame.from - s->base) / size, block_end = s->base + (block + 1) * size;
    struct window_span rest = {frame.from, block_end < s->middle ? block_end : s->middle};
    if (block != s->block) {
        const struct bytes_view *later = rest.to < s->middle ? &s->block_heads[block + 1] : NULL;
        arena_reset(&s->row_arena);
        s->block = block;
        s->row_base = rest.from;
        if (make_heads(w, call, rest, 1, later, &s->row_arena, &s->row_heads, err))
            return err->code;
    }
    if (add_rows(w, call, &tail_agg, s->tail, (struct window_span){s->to, frame.to}, err) ||
        merge_head(&a->agg, a->state, &s->row_heads[frame.from - s->row_base], err))
        return err->code;
    s->to = frame.to;
    struct vec tail;
    arena_reset(&s->spare_arena);
    agg_serialise(&tail_agg, &s->tail, 0, 1, &tail, &s->spare_arena);
    return merge_head(&a->agg, a->state, tail.data, err);
}

/* ---- one state that follows the frames ---- */

static void restart_state(struct window_aggregate *a)
{
    if (!a->may_copy || !a->has_restarted) {
        a->agg.arena = &a->arenas[a->may_copy && a->agg.arena == &a->arenas[0]];
        arena_reset(a->agg.arena);
    }
    a->has_restarted = true;
    agg_init(&a->agg, a->state);
}

/* Makes the state that of the frame of row `index`. */
static int move_state(struct window_op *w, const struct window_call *call,
                      struct window_frames frames, uint32_t index, struct err *err)
{
    struct window_aggregate *a = call->aggregate;
    struct window_span frame = {frames.from[index], frames.to[index]}, held = a->held;
    a->held = frame;
    if (!call->plan->exclude && frame.from == held.from)
        return add_rows(w, call, &a->agg, a->state, (struct window_span){held.to, frame.to}, err);
    restart_state(a);
    if (!call->plan->exclude && a->may_slide &&
        held.to - frame.from >= OPTIMIZATION(window_slide_rows))
        return slide_to(w, call, frame, err);
    struct window_span spans[WINDOW_SPANS_MAX];
    for (uint32_t i = 0, n = window_frame_spans(w, call, frames, index, spans); i < n; i++)
        if (add_rows(w, call, &a->agg, a->state, spans[i], err))
            return err->code;
    return 0;
}

static int put_result(struct window_op *w, struct window_aggregate *a, struct vec *results,
                      uint32_t index, struct err *err)
{
    struct vec result;
    arena_reset(&a->scratch);
    if (agg_final(&a->agg, &a->state, 0, 1, &result, &a->scratch, err) || compute_check(2, err))
        return err->code;
    struct datum value = vec_datum(&result, 0);
    vec_put_value(results, index, a->agg.result_type, &value, w->batch->arena);
    return 0;
}

/* Computes one result for each run of equal frames. States that may be copied get their final
 * function together. */
static int follow_frames(struct window_op *w, const struct window_call *call,
                         struct window_frames frames, struct vec *out, struct err *err)
{
    struct window_aggregate *a = call->aggregate;
    uint32_t *result_of = arena_alloc(&w->arena, w->count * sizeof *result_of), count = 0;
    uint8_t **copies = arena_alloc(&w->arena, w->count * sizeof *copies);
    bool excludes = call->plan->exclude;
    struct vec results = *out;
    if (!a->may_copy)
        vec_alloc(&results, (enum phys_kind)out->kind, w->count, w->batch->arena);
    a->has_restarted = false;
    for (uint32_t i = 0, n = w->count; i < n; result_of[i++] = count - 1) {
        if (i && !excludes && frames.from[i] == a->held.from && frames.to[i] == a->held.to)
            continue;
        if (move_state(w, call, frames, i, err) ||
            (!a->may_copy && put_result(w, a, &results, count, err))) {
            if (!i)
                return err->code;
            window_fail_at(w, i, err);
            break;
        }
        if (a->may_copy)
            copies[count] = agg_copy_state(a->agg.agg, a->state, &w->arena);
        count++;
    }
    if (a->may_copy && agg_final(&a->agg, copies, 0, count, &results, w->batch->arena, err))
        return err->code;
    if (count == w->count)
        *out = results;
    else
        vec_gather(out, &results, result_of, w->count, false, w->batch->arena);
    return 0;
}

int window_aggregate_compute(struct window_op *w, struct window_call *call, struct vec *out,
                             struct err *err)
{
    struct window_aggregate *a = call->aggregate;
    struct window_frames frames;
    bool is_done = false;
    if (window_frame_find(w, call, &frames, err) ||
        try_kernel(w, call, frames, out, &is_done, err) ||
        (!is_done && follow_frames(w, call, frames, out, err)))
        return err->code;
    /* A state that only grows needs its rows no more. A short frame is kept for the kernel. */
    struct window_span last = {frames.from[w->count - 1], frames.to[w->count - 1]};
    bool only_grows = !is_done && call->start.kind == EDGE_FIRST && !call->plan->exclude;
    a->kept_row = only_grows && last.to - last.from > BATCH_ROWS ? last.to : last.from;
    window_keep_from(w, a->kept_row);
    return 0;
}
