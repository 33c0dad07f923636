/* window_frame.c: finds where the frame of each row starts and ends. */
#include "base/runtime/compute.h"
#include "executor/window/window_int.h"

/* An offset that lies beyond any row, and that can be added to a row number. */
#define OFFSET_MAX (INT64_C(1) << 60)

int window_frame_open(struct exec *x, struct window_call *call, struct err *err)
{
    const struct plan_window_call *plan = call->plan;
    call->start = (struct window_edge){plan->start_kind, false, plan->range_start};
    call->end = (struct window_edge){plan->end_kind, true, plan->range_end};
    if (program_open(x, plan->start_offset, &call->start.offset_program, err))
        return err->code;
    return program_open(x, plan->end_offset, &call->end.offset_program, err);
}

static int read_offset(struct window_op *w, const struct window_call *call,
                       struct window_edge *edge, struct err *err)
{
    const char *which = edge->is_end ? "ending" : "starting";
    struct datum value;
    if (!edge->offset_program.exec)
        return 0;
    if (program_scalar(w->op.x, &edge->offset_program, &w->arena, &value, err))
        return err->code;
    if (value.null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "frame %s offset must not be null", which);
    if (call->plan->frame_mode == MODE_RANGE)
        return value.u.b ? err_set(err, ERR_INVALID_FRAME_OFFSET,
                                   "invalid preceding or following size in window function")
                         : 0;
    if (value.u.i64 < 0)
        return err_set(err, ERR_INVALID_FRAME_OFFSET, "frame %s offset must not be negative",
                       which);
    int64_t offset = value.u.i64 < OFFSET_MAX ? value.u.i64 : OFFSET_MAX;
    edge->offset = edge->kind == EDGE_PRECEDING ? -offset : offset;
    return 0;
}

int window_frame_begin(struct window_op *w, struct window_call *call, struct err *err)
{
    if (read_offset(w, call, &call->start, err))
        return err->code;
    return read_offset(w, call, &call->end, err);
}

static int64_t clamp(int64_t row, int64_t low, int64_t high)
{
    return row < low ? low : row > high ? high : row;
}

static int find_by_rows(struct window_op *w, const struct window_edge *edge, int64_t *rows,
                        struct err *err)
{
    int64_t first = w->first + edge->offset + edge->is_end;
    if (window_look_ahead(w, &w->partitions, first + w->count - 1, err))
        return err->code;
    for (uint32_t i = 0; i < w->count; i++)
        rows[i] = clamp(first + i, w->partitions.start[i], w->partitions.end[i]);
    return 0;
}

static int find_by_groups(struct window_op *w, struct window_edge *edge, int64_t *rows,
                          struct err *err)
{
    for (uint32_t i = 0; i < w->count; i++) {
        int64_t row = w->first + i, end = w->partitions.end[i];
        edge->distance -= w->peers->start[i] == row;
        if (w->partitions.start[i] == row) {
            edge->row = row;
            edge->distance = 0;
        }
        for (; edge->distance < edge->offset + edge->is_end && edge->row < end; edge->distance++) {
            edge->row++;
            if (window_input_find_start(&w->input, WINDOW_PEERS, end, &edge->row, err))
                return err->code;
        }
        rows[i] = edge->row;
    }
    return 0;
}

static inline int compare_to_bound(const struct plan_sort_key *key, const struct vec *values,
                                   uint32_t row, const struct vec *bounds, uint32_t index)
{
    if (values->kind == PHYS_INT64 && bounds->kind == PHYS_INT64 &&
        values->dec_scale == bounds->dec_scale && !vec_is_null(values, row) &&
        !vec_is_null(bounds, index)) {
        int64_t a = ((const int64_t *)values->data)[row],
                b = ((const int64_t *)bounds->data)[index];
        return key->desc ? (a < b) - (a > b) : (a > b) - (a < b);
    }
    struct datum value = vec_datum(values, row), bound = vec_datum(bounds, index);
    return sort_key_compare(key, &value, &bound);
}

/* Moves the edge past the values that sort before each row's bound. An end also passes the values
 * that equal it. The bound of a null is the null itself. */
static int find_by_range(struct window_op *w, const struct window_call *call,
                         struct window_edge *edge, int64_t *rows, struct err *err)
{
    const struct plan_col *cols = plan_at(&w->op.x->plan->plan, w->op.plan->cols, struct plan_col);
    uint32_t column = call->plan->range_key;
    const struct vec *own = &w->batch->cols[column];
    if (bug_if(!w->input.keys[WINDOW_PEERS].count, err))
        return err->code;
    struct plan_sort_key key = w->input.keys[WINDOW_PEERS].items[0];
    key.type_oid = cols[column].type_oid;
    for (uint32_t i = 0; i < w->count; i++) {
        const struct vec *bounds = vec_is_null(own, i) ? own : &w->batch->cols[edge->range_column];
        int64_t row = w->partitions.start[i] == w->first + i ? w->first + i : edge->row;
        for (; row < w->partitions.end[i]; row++) {
            const struct window_chunk *chunk = window_input_chunk(&w->input, row, err);
            if (!chunk || (row % 256 == 0 && compute_check(64, err)))
                return err->code;
            uint32_t at = (uint32_t)(row - chunk->first);
            if (compare_to_bound(&key, &chunk->batch->cols[column], at, bounds, i) >= edge->is_end)
                break;
        }
        rows[i] = edge->row = row;
    }
    return 0;
}

static int find_edge(struct window_op *w, const struct window_call *call, struct window_edge *edge,
                     const int64_t **out, struct err *err)
{
    uint8_t mode = call->plan->frame_mode;
    bool is_unbounded = edge->kind == EDGE_FIRST || edge->kind == EDGE_LAST;
    if (is_unbounded || (edge->kind == EDGE_CURRENT && mode != MODE_ROWS)) {
        struct window_groups *groups = is_unbounded ? &w->partitions : w->peers;
        *out = edge->is_end ? groups->end : groups->start;
        return edge->is_end ? window_look_ahead(w, groups, INT64_MAX, err) : 0;
    }
    int64_t *rows = arena_alloc(&w->arena, w->count * sizeof *rows);
    *out = rows;
    if (mode == MODE_ROWS)
        return find_by_rows(w, edge, rows, err);
    /* A start that precedes the row cannot pass it, so it needs no later rows. */
    bool may_pass = edge->is_end || edge->kind == EDGE_FOLLOWING;
    if (may_pass && window_look_ahead(w, &w->partitions, INT64_MAX, err))
        return err->code;
    int rc = mode == MODE_GROUPS ? find_by_groups(w, edge, rows, err)
                                 : find_by_range(w, call, edge, rows, err);
    window_keep_from(w, edge->row);
    return rc;
}

int window_frame_find(struct window_op *w, struct window_call *call, struct window_frames *out,
                      struct err *err)
{
    /* The end comes first, because it reads the rows up to which a start can matter. */
    if (find_edge(w, call, &call->end, &out->to, err) ||
        window_look_ahead(w, &w->partitions, out->to[w->count - 1], err) ||
        find_edge(w, call, &call->start, &out->from, err))
        return err->code;
    if (call->start.kind != EDGE_FIRST) {
        int64_t *to = arena_alloc(&w->arena, w->count * sizeof *to);
        for (uint32_t i = 0; i < w->count; i++)
            to[i] = out->to[i] < out->from[i] ? out->from[i] : out->to[i];
        out->to = to;
    }
    if (call->plan->exclude < EXCLUDE_GROUP)
        return 0;
    return window_look_ahead(w, w->peers, out->to[w->count - 1], err);
}

uint32_t window_frame_spans(const struct window_op *w, const struct window_call *call,
                            struct window_frames frames, uint32_t index, struct window_span *spans)
{
    int64_t from = frames.from[index], to = frames.to[index], row = w->first + index;
    uint8_t exclude = call->plan->exclude;
    struct window_span gap = {to, to};
    uint32_t count = 0;
    if (exclude == EXCLUDE_ROW)
        gap = (struct window_span){row, row + 1};
    else if (exclude != EXCLUDE_NOTHING)
        gap = (struct window_span){w->peers->start[index], w->peers->end[index]};
    gap = (struct window_span){clamp(gap.from, from, to), clamp(gap.to, from, to)};
    if (from < gap.from)
        spans[count++] = (struct window_span){from, gap.from};
    if (exclude == EXCLUDE_TIES && row >= from && row < to)
        spans[count++] = (struct window_span){row, row + 1};
    if (gap.to < to)
        spans[count++] = (struct window_span){gap.to, to};
    return count;
}
