/* join_read_ahead.c: reads the left side of a join before its right side, if it is much cheaper.
 *
 * Without a left row, the right side never runs. If all left rows fit into a small buffer, their
 * keys become runtime filters (key_filter.h) for the scans of the right side, also below its joins
 * and groupings. A LEFT JOIN of a few rows with a grouped subquery then computes only their groups.
 */
#include "base/config/optimization.h"
#include "base/mem.h"
#include "executor/fragment.h"
#include "executor/op/join_int.h"
#include "executor/op/scan.h"

struct join_ahead {
    bool is_started;
    struct row_store rows;
    uint32_t taken_count;
    struct key_filter *filters; /* One for each key. */
};

/* Returns whether the order of reading cannot be observed, and a right row counts only if its key
 * equals that of a left row. */
static bool may_read_ahead(const struct join_op *j)
{
    const struct exec *x = j->op.x;
    const struct op *left = j->op.child[LEFT];
    return !x->env.lane_of && !x->instance && (x->plan->head->flags & PLAN_READ_ONLY) &&
           !x->sees_writes && !j->op.in_turn && !j->parts[LEFT].now.level && !left->lanes &&
           j->type != PLAN_JOIN_FULL && j->type != PLAN_JOIN_RIGHT_SEMI &&
           j->type != PLAN_JOIN_RIGHT_ANTI;
}

/* The left side loses its parallel workers, and that of an inner join also its runtime filters. */
static bool is_worth_it(const struct join_op *j)
{
    enum { RIGHT_US_MIN = 500, COST_RATIO = 8, FILTERED_COST_RATIO = 64 };
    const struct plan_op *left = j->op.child[LEFT]->plan, *right = j->op.child[RIGHT]->plan;
    bool is_long = right->cost_est >= RIGHT_US_MIN &&
                   (double)left->rows_est <= (double)OPTIMIZATION(join_read_ahead_rows);
    if (j->type == PLAN_JOIN_INNER || j->type == PLAN_JOIN_SEMI)
        return OPTIMIZATION(join_read_ahead) && is_long &&
               left->cost_est * FILTERED_COST_RATIO <= right->cost_est;
    return OPTIMIZATION_CHOOSES(join_read_ahead,
                                is_long && left->cost_est * COST_RATIO <= right->cost_est);
}

static bool has_room(const struct join_op *j)
{
    enum { BYTES_MAX = 1 << 20, MEMORY_SHARE = 32 };
    uint64_t bytes = row_store_bytes(&j->ahead->rows);
    return j->ahead->rows.n < OPTIMIZATION(join_read_ahead_rows) && bytes < BYTES_MAX &&
           bytes < mem_room(j->op.x->env.account) / MEMORY_SHARE;
}

/* Sets *is_complete if the buffer has all left rows. An error waits until its row is needed. */
static int fill_buffer(struct join_op *j, uint32_t rows_max, bool *is_complete, struct err *err)
{
    struct op *left = j->op.child[LEFT];
    bool may_read_all = left->pure || j->op.drained;
    left->lanes_tried = true; /* Its workers would wait while the right side needs the cores. */
    do {
        struct batch *b;
        int rc = op_next(left, may_read_all ? BATCH_ROWS : op_want(left, rows_max), &b, err);
        if (rc && !fragment_may_defer_error(rc))
            return rc;
        if (rc) {
            op_fail_later(left, err);
            err_clear(err);
        }
        *is_complete = !rc && !b;
        if (!b)
            return 0;
        row_store_add(&j->ahead->rows, b, NULL);
        batch_destroy(b);
    } while (may_read_all && has_room(j));
    return 0;
}

static void add_filter(void *filter, struct op *scan, uint32_t column)
{
    scan_add_filter(scan, column, filter);
}

static void filter_right_side(struct join_op *j)
{
    struct op *right = j->op.child[RIGHT];
    for (uint32_t k = 0; k < j->n_keys; k++) {
        struct key_filter *filter = &j->ahead->filters[k];
        struct vec keys = j->ahead->rows.cols[j->cols[LEFT][k]].values;
        keys.n = j->ahead->rows.n;
        if (!key_filter_suits(j->declared[LEFT][j->cols[LEFT][k]].type_oid))
            continue;
        key_filter_init(filter, &keys, (double)right->plan->rows_est, j->op.x->env.account);
        if (!filter->kind)
            continue;
        key_filter_visit_targets(right, j->cols[RIGHT][k], add_filter, filter);
        j->op.actual.filters_right = true;
    }
}

int join_read_ahead(struct join_op *j, uint32_t rows_max, struct err *err)
{
    struct exec *x = j->op.x;
    bool is_complete = false;
    if (join_has_read_ahead(j) || !may_read_ahead(j) || !is_worth_it(j))
        return 0;

    if (!j->ahead) {
        j->ahead = op_alloc(x, sizeof *j->ahead);
        j->ahead->filters = op_alloc(x, (j->n_keys + 1) * sizeof *j->ahead->filters);
        row_store_init(&j->ahead->rows, j->n_cols[LEFT], x->env.account);
    }
    j->ahead->is_started = true;
    if (fill_buffer(j, rows_max, &is_complete, err))
        return err->code;

    if (is_complete && !j->ahead->rows.n)
        j->built = j->left_done = true;
    else if (is_complete && !j->null_aware) /* For NOT IN, every right row counts. */
        filter_right_side(j);
    return 0;
}

/* The time to build the table ends when the left side starts, so that start must be moved. */
static void restart_left_clock(struct join_op *j)
{
    struct exec *x = j->op.x;
    struct op *left = j->op.child[LEFT];
    if (!left->started)
        return;
    left->began_ns = env_mono_ns(x->env.task->env);
    left->began_cpu_ns = cpu_clock_read(&x->cpu, x->env.task, left->began_ns);
}

struct batch *join_take_ahead(struct join_op *j, uint32_t rows_max)
{
    struct join_ahead *a = j->ahead;
    if (!a || a->taken_count == a->rows.n)
        return NULL;
    uint32_t first = a->taken_count,
             n = a->rows.n - first < rows_max ? a->rows.n - first : rows_max;
    if (!first)
        restart_left_clock(j);
    a->taken_count += n;
    return row_store_batch(&a->rows, first, n, true, j->op.x->env.account);
}

bool join_has_read_ahead(const struct join_op *j)
{
    return j->ahead && j->ahead->is_started;
}

void join_forget_ahead(struct join_op *j)
{
    if (!join_has_read_ahead(j))
        return;
    for (uint32_t k = 0; k < j->n_keys; k++)
        key_filter_done(&j->ahead->filters[k], j->op.x->env.account);
    row_store_clear(&j->ahead->rows);
    j->ahead->taken_count = 0;
    j->ahead->is_started = false;
}
