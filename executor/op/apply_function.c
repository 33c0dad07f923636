/* apply_function.c: runs a set-returning function for many outer rows into one batch. */
#include "executor/op/apply_function.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/op/srf.h"

enum {
    STEPS_MAX = 4,
    LEFT_ROW_BYTES_MAX = 512,
    BATCH_BYTES_MAX = 512 << 10,
    OBSERVABLE = EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBPLAN | EXPR_HAS_HOST | EXPR_IN_TURN,
};

/* A FILTER or a PROJECT between the join and the function. */
struct step {
    struct op *op;
    struct program *programs;
};

struct apply_function {
    struct op *join, *scan;
    const struct plan_apply *plan;
    struct program *condition;
    struct step steps[STEPS_MAX]; /* From the join downward. */
    uint32_t step_count;
    struct datum *outer_values;
    bool is_running; /* Whether the function has been started for the current outer row. */
};

static bool is_step(const struct op *op)
{
    return op->plan->kind == PLAN_OP_PROJECT ||
           (op->plan->kind == PLAN_OP_FILTER && !((const struct plan_filter *)op->plan)->once);
}

static int open_step(struct step *step, uint32_t *traits, struct err *err)
{
    struct exec *x = step->op->x;
    const struct plan_op *plan = step->op->plan;
    uint32_t count = plan->kind == PLAN_OP_FILTER ? 1 : plan->n_cols;
    step->programs = op_alloc(x, (count + 1) * sizeof *step->programs);
    for (uint32_t i = 0; i < count; i++) {
        plan_off at =
            plan->kind == PLAN_OP_FILTER
                ? ((const struct plan_filter *)plan)->program
                : plan_list_get(&x->plan->plan, ((const struct plan_project *)plan)->programs, i);
        if (program_open(x, at, &step->programs[i], err))
            return err->code;
        *traits |= step->programs[i].traits;
    }
    return 0;
}

int apply_function_open(struct op *join, struct program *condition, struct apply_function **out,
                        struct err *err)
{
    const struct plan_apply *plan = (const struct plan_apply *)join->plan;
    struct apply_function f = {join, join->child[1], plan, condition};
    *out = NULL;
    for (; is_step(f.scan) && f.step_count < STEPS_MAX; f.scan = f.scan->child[0])
        f.steps[f.step_count++].op = f.scan;
    bool is_plain_left = plan->join_type == PLAN_JOIN_LEFT && !f.step_count && !condition->exec;
    if (!OPTIMIZATION(lateral_function_batches) || f.scan->plan->kind != PLAN_OP_FUNCTION_SCAN ||
        (plan->join_type != PLAN_JOIN_INNER && !is_plain_left) || plan->many ||
        (function_scan_traits(f.scan) & OBSERVABLE))
        return 0;
    uint32_t traits = condition->traits;
    for (uint32_t i = 0; i < f.step_count; i++)
        if (open_step(&f.steps[i], &traits, err))
            return err->code;
    if (traits & (OBSERVABLE | EXPR_HAS_OUTER))
        return 0;
    f.outer_values = op_alloc(join->x, (plan->outer.n + 1) * sizeof *f.outer_values);
    *out = memcpy(op_alloc(join->x, sizeof f), &f, sizeof f);
    return 0;
}

void apply_function_rewind(struct apply_function *f)
{
    if (f)
        f->is_running = false;
}

bool apply_function_takes(const struct batch *left, uint32_t at)
{
    uint64_t bytes = 0;
    uint32_t row = batch_row(left, at);
    for (const struct vec *v = left->cols; v < left->cols + left->n_cols; v++)
        if (v->kind == PHYS_BYTES && !vec_is_null(v, row))
            bytes += ((const struct bytes_view *)v->data)[row].len;
    return bytes <= LEFT_ROW_BYTES_MAX;
}

static void start_run(struct apply_function *f, const struct batch *left, uint32_t row)
{
    struct exec *x = f->join->x;
    for (uint32_t i = 0; i < f->plan->outer_from.n; i++)
        f->outer_values[i] =
            vec_datum(&left->cols[plan_list_get(&x->plan->plan, f->plan->outer_from, i)], row);
    exec_set_slots(x, f->plan->outer, f->outer_values);
    op_rewind(f->join->child[1]);
}

/* Fills `b` with rows of the function, and `sources` with the outer row of each. */
static int collect_rows(struct apply_function *f, const struct batch *left, uint32_t *at,
                        struct batch *b, uint32_t rows_max, uint32_t *sources, struct err *err)
{
    int rc;
    do {
        uint32_t row = batch_row(left, *at), first = b->n_rows;
        if (!f->is_running)
            start_run(f, left, row);
        rc = function_scan_append(f->scan, b, rows_max, err);
        f->scan->actual.rows += b->n_rows - first;
        if (!rc && !f->is_running && b->n_rows == first && f->plan->join_type == PLAN_JOIN_LEFT) {
            for (uint32_t c = 0; c < b->n_cols; c++) {
                struct datum null = datum_null((enum phys_kind)b->cols[c].kind);
                vec_put(&b->cols[c], first, &null, b->arena);
            }
            b->n_rows++;
        }
        for (uint32_t i = first; i < b->n_rows; i++)
            sources[i] = row;
        f->is_running = !f->scan->ended;
        *at += f->scan->ended;
        rc = rc ? rc : compute_check(2 + (b->n_rows - first) / 4, err);
    } while (!rc && b->n_rows < rows_max && b->arena->total_bytes < BATCH_BYTES_MAX &&
             *at < batch_count(left) && apply_function_takes(left, *at));
    for (uint32_t c = 0; c < b->n_cols; c++)
        b->cols[c].n = b->n_rows;
    f->scan->actual.executed = true;
    return rc;
}

/* After an error, the batch has the rows before it. */
static int run_step(const struct step *step, struct batch *b, struct err *err)
{
    struct op *op = step->op;
    uint32_t count;
    if (op->plan->kind == PLAN_OP_FILTER)
        return program_filter(op->x, step->programs, b, BATCH_ROWS, &count, err);
    struct vec *cols = arena_array(b->arena, struct vec, op->plan->n_cols + 1);
    int rc = programs_eval(op->x, step->programs, op->plan->n_cols, NULL, b, cols, &count, err);
    if (rc)
        batch_cut(b, count);
    b->cols = cols;
    b->n_cols = op->plan->n_cols;
    return rc;
}

/* A later stage sees only the rows before an earlier stage's error, so its error comes first. */
struct batch *apply_function_next(struct apply_function *f, const struct batch *left, uint32_t *at,
                                  uint32_t rows_max)
{
    struct err err = {0};
    rows_max = rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    struct batch *b = function_scan_batch(f->scan, rows_max);
    uint32_t *sources = arena_alloc(b->arena, rows_max * sizeof *sources), seen;
    if (collect_rows(f, left, at, b, rows_max, sources, &err))
        op_fail_later(f->join, &err);
    for (uint32_t i = f->step_count; i-- > 0;) {
        if (batch_count(b) && run_step(&f->steps[i], b, &err))
            op_fail_later(f->join, &err);
        f->steps[i].op->actual.rows += batch_count(b);
        f->steps[i].op->actual.executed = true;
    }
    if (!batch_count(b))
        return b;
    struct vec *cols = arena_array(b->arena, struct vec, left->n_cols + b->n_cols);
    for (uint32_t c = 0; c < left->n_cols; c++)
        vec_gather(&cols[c], &left->cols[c], sources, b->n_rows, true, b->arena);
    memcpy(cols + left->n_cols, b->cols, b->n_cols * sizeof *cols);
    b->cols = cols;
    b->n_cols += left->n_cols;
    if (f->condition->exec && program_filter(f->join->x, f->condition, b, BATCH_ROWS, &seen, &err))
        op_fail_later(f->join, &err);
    return b;
}
