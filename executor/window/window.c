/* window.c: the WINDOW operator, which divides its input into steps and runs the calls on each. */
#include "executor/window/window_int.h"

#include "base/runtime/compute.h"
#include "executor/op/sort.h"
#include "types/func/aggregate/agg.h"

int window_look_ahead(struct window_op *w, struct window_groups *groups, int64_t limit,
                      struct err *err)
{
    int64_t known_end = groups->searched_to;
    if (window_input_find_start(&w->input, groups->level, limit, &groups->searched_to, err))
        return err->code;
    int64_t end = groups->searched_to;
    for (uint32_t i = w->count; end != known_end && i > 0 && groups->end[i - 1] == known_end; i--)
        groups->end[i - 1] = end;
    return 0;
}

void window_fail_at(struct window_op *w, uint32_t index, const struct err *err)
{
    w->count = index;
    op_fail_later(&w->op, err);
}

static void find_groups(struct window_op *w, const struct window_chunk *chunk,
                        struct window_groups *groups)
{
    const uint64_t *starts = chunk->starts[groups->level];
    uint32_t skipped = (uint32_t)(w->first - chunk->first), n = w->count;
    int64_t *start = groups->start = arena_alloc(&w->step_arena, n * sizeof *start);
    int64_t *end = groups->end = arena_alloc(&w->step_arena, n * sizeof *end);
    int64_t first = w->first, row = groups->last_start;
    if (groups->searched_to >= first + n) { /* The step lies within one group. */
        for (int64_t i = 0, known_end = groups->searched_to; i < n; i++) {
            start[i] = row;
            end[i] = known_end;
        }
        return;
    }
    for (uint32_t i = 0; i < n; i++)
        start[i] = row = bit_get(starts, skipped + i) ? first + i : row;
    groups->last_start = row;
    groups->searched_to = row = first + n;
    for (uint32_t i = n; i-- > 0;) {
        end[i] = row;
        row = start[i] == first + i ? start[i] : row;
    }
}

/* A step stays within one chunk. If reading on could fail or have side effects, the partitions
 * that are complete come first, in a step of their own. */
static uint32_t count_step_rows(const struct window_op *w, const struct window_chunk *chunk,
                                uint32_t rows_max)
{
    uint32_t skipped = (uint32_t)(w->first - chunk->first);
    uint32_t n = chunk->end - w->first < rows_max ? (uint32_t)(chunk->end - w->first) : rows_max;
    bool is_pure = w->input.range.sorter || w->op.child[0]->pure;
    for (uint32_t i = n; !is_pure && i-- > 1;)
        if (bit_get(chunk->starts[WINDOW_PARTITION], skipped + i))
            return i;
    return n;
}

static int run_calls(struct window_op *w, struct err *err)
{
    const struct plan_col *cols = plan_at(&w->op.x->plan->plan, w->op.plan->cols, struct plan_col);
    for (uint32_t i = 0; i < w->call_count && w->count; i++) {
        struct window_call *call = &w->calls[i];
        uint32_t column = w->batch->n_cols - w->call_count + i;
        struct vec *out = &w->batch->cols[column];
        arena_reset(&w->arena);
        if (compute_check(1 + w->count / 8, err))
            return err->code;
        vec_alloc(out, (enum phys_kind)cols[column].kind, 0, w->batch->arena);
        if (call->aggregate ? window_aggregate_compute(w, call, out, err)
                            : window_function_compute(w, call, out, err))
            return err->code;
    }
    return 0;
}

int window_step(struct window_op *w, uint32_t rows_max, struct batch **out, struct err *err)
{
    if (w->first == w->input.row_count && window_input_read(&w->input, err))
        return err->code;
    if (w->first == w->input.row_count) {
        window_input_release(&w->input, w->first);
        return 0;
    }
    const struct window_chunk *chunk = window_input_chunk(&w->input, w->first, err);
    if (!chunk)
        return err->code;
    w->count = count_step_rows(w, chunk, rows_max ? rows_max : 1);
    w->needed_row = w->first + w->count;
    w->batch = *out = batch_for(w->op.x, w->op.plan->n_cols);
    window_copy_rows(chunk->batch, (uint32_t)(w->first - chunk->first), w->count, w->batch);
    arena_reset(&w->step_arena);
    find_groups(w, chunk, &w->partitions);
    if (w->peers != &w->partitions)
        find_groups(w, chunk, w->peers);
    if (run_calls(w, err))
        return err->code;
    batch_cut(w->batch, w->count);
    w->first += w->count;
    window_input_release(&w->input, w->needed_row);
    return 0;
}

static int begin_window(struct window_op *w, struct err *err)
{
    w->has_begun = true;
    if (window_input_read(&w->input, err))
        return err->code;
    for (uint32_t i = 0; w->input.row_count && i < w->call_count; i++)
        if (window_frame_begin(w, &w->calls[i], err))
            return err->code;
    window_tasks_open(w);
    return 0;
}

static int next_window(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct window_op *w = (struct window_op *)op;
    if ((!w->has_begun && begin_window(w, err)) || (w->tasks && window_tasks_next(w, out, err)))
        return err->code;
    return *out ? 0 : window_step(w, rows_max, out, err);
}

static void clear_window(struct op *op)
{
    struct window_op *w = (struct window_op *)op;
    w->has_begun = false;
    window_tasks_close(w);
    if (w->input.op)
        window_input_clear(&w->input);
    for (uint32_t i = 0; i < w->call_count; i++)
        if (w->calls[i].aggregate)
            window_aggregate_clear(w->calls[i].aggregate);
    w->first = w->partitions.searched_to = w->peer_groups.searched_to = 0;
}

static void close_window(struct op *op)
{
    struct window_op *w = (struct window_op *)op;
    clear_window(op);
    for (uint32_t i = 0; i < w->call_count; i++)
        if (w->calls[i].kernel)
            arena_done(&w->calls[i].results_arena);
    arena_done(&w->arena);
    arena_done(&w->step_arena);
}

static const struct op_vtable window_vtable = {next_window, clear_window, close_window};

static bool needs_peers(const struct plan_window_call *call)
{
    if (!call->is_aggregate && call->func_oid < WIN_FIRST_VALUE)
        return call->func_oid >= WIN_RANK && call->func_oid <= WIN_CUME_DIST;
    return call->frame_mode != MODE_ROWS || call->exclude >= EXCLUDE_GROUP;
}

static int open_call(struct window_op *w, struct window_call *call, struct err *err)
{
    struct exec *x = w->op.x;
    const struct plan_window_call *plan = call->plan;
    bool is_known = plan->func_oid >= WIN_ROW_NUMBER && plan->func_oid <= WIN_NTH_VALUE;
    const struct func_info *f = func_info(plan->func_oid);
    if (f && f->kind == PROKIND_WINDOW && f->row) {
        call->kernel = f;
        arena_init(&call->results_arena, x->env.account);
    } else if (plan->is_aggregate ? !agg_info(plan->func_oid) : !is_known) {
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "window function %s is not supported",
                       f ? f->name : "?");
    }

    call->args = op_alloc(x, sizeof *call->args * (plan->args.n + 1));
    for (uint32_t k = 0; k < plan->args.n; k++)
        call->args[k] = plan_list_get(&x->plan->plan, plan->args, k);
    if (plan->is_aggregate && window_aggregate_open(w, call, err))
        return err->code;
    return window_frame_open(x, call, err);
}

void window_init(struct window_op *w, struct sort_keys partition, struct sort_keys order)
{
    arena_init(&w->arena, w->op.x->env.account);
    arena_init(&w->step_arena, w->op.x->env.account);
    w->partitions.level = WINDOW_PARTITION;
    w->peer_groups.level = WINDOW_PEERS;
    w->peers = order.count ? &w->peer_groups : &w->partitions;
    window_input_init(&w->input, &w->op, partition, order);
}

int op_plan_window(struct exec *x, const struct plan_window *plan, struct op **out, struct err *err)
{
    if (op_new(x, &plan->op, sizeof(struct window_op), &window_vtable, out, err))
        return err->code;
    const struct plan *whole = &x->plan->plan;
    struct window_op *w = (struct window_op *)*out;
    struct sort_keys order = {0};
    w->op.pure = false;
    w->call_count = plan->calls.n;
    w->calls = op_alloc(x, sizeof *w->calls * (w->call_count + 1));
    for (uint32_t i = 0; i < w->call_count; i++) {
        struct window_call *call = &w->calls[i];
        call->plan = plan_at(whole, plan_list_get(whole, plan->calls, i), struct plan_window_call);
        if (open_call(w, call, err))
            return err->code;
        if (!order.items && needs_peers(call->plan))
            order = sort_keys_of(whole, plan->order, &x->arena);
    }
    window_init(w, sort_keys_of(whole, plan->partition, &x->arena), order);
    return sort_feeds_window(w->op.child[0], plan, err);
}
