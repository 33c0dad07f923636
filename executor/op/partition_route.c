/* partition_route.c: the ROUTE operator, which passes each row to one of several writers, such as
 * the writer of its partition (planner/plan/plan_route.h). A writer is created when its first row
 * arrives. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "executor/batch_queue.h"
#include "executor/write/after_queue.h"
#include "executor/write/capture.h"
#include "executor/write/write_int.h"
#include "executor/write/writers.h"
#include "storage/kv_lock_order.h"
#include "types/type/type.h"

struct route_op {
    struct op op;
    const struct plan_route *plan;
    const struct plan_route_way *ways;
    /* The writing operator for each destination in `ways`, such as a partition, or NULL until it is
     * needed. */
    struct op **writers;
    /* For each element of `ways`, the rows that its writer has not read yet. */
    struct batch_queue *inputs;
    struct batch_queue out;
    uint8_t order; /* The current enum plan_route_order. */
    bool has_begun, is_done;
};

static int compare_way(const void *oid, const void *way)
{
    uint32_t x = *(const uint32_t *)oid, y = ((const struct plan_route_way *)way)->oid;
    return x < y ? -1 : x > y;
}

static int put_key(struct exec *x, const struct plan_route_way *way, struct batch *row,
                   struct buf *out, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    for (uint32_t i = 0; i < way->key.n; i++) {
        uint32_t type = plan_list_get(bytes, way->key_types, i), n_ok;
        struct program *part = op_alloc(x, sizeof *part);
        struct vec value;
        if (program_open(x, plan_list_get(bytes, way->key, i), part, err) ||
            programs_eval(x, part, 1, &type, row, &value, &n_ok, err))
            return err->code;
        struct datum d = vec_datum(&value, 0);
        buf_printf(out, "%s%s", i ? ", " : "", d.null ? "null" : "");
        if (!d.null && type_out(target_env(x), type, &d, out, err))
            return err->code;
    }
    return 0;
}

static int report_no_partition(struct exec *x, const struct plan_route_way *way,
                               const struct batch *rows, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    struct batch *row = batch_slice(x, rows, 0, 1);
    struct buf key = {0};
    if (!put_key(x, way, row, &key, err)) {
        err_set(err, ERR_CHECK_VIOLATION, "no partition of relation \"%s\" found for row",
                plan_str(bytes, way->table_name));
        err_detail(err, "Partition key of the failing row contains (%s) = (%s).",
                   plan_str(bytes, way->key_text), buf_text(&key));
    }
    if (x->env.failed_row)
        *x->env.failed_row = 0;
    buf_done(&key);
    batch_destroy(row);
    return err->code;
}

/* Queues the writer's output for the one input row in `row`, followed by that row's carried
 * columns. */
static int queue_with_carried(struct route_op *r, struct op *writer, const struct batch *row,
                              struct err *err)
{
    uint32_t n_carried = r->plan->n_carried, n_own = r->plan->op.n_cols - n_carried;
    for (;;) {
        struct batch *written;
        int rc = op_next(writer, BATCH_ROWS, &written, err);
        if (rc || !written)
            return rc;
        struct batch wide = *written;
        wide.n_cols = n_own + n_carried;
        wide.cols = arena_array(written->arena, struct vec, wide.n_cols);
        for (uint32_t c = 0; c < n_own; c++)
            wide.cols[c] = written->cols[c];
        for (uint32_t c = 0; c < n_carried; c++) {
            struct datum value =
                vec_datum(&row->cols[r->plan->oid - n_carried + c], batch_row(row, 0));
            vec_const(&wide.cols[n_own + c], &value, written->n_rows, written->arena);
        }
        rc = batch_queue_push(r->op.x, &r->out, &wide, "RETURNING", err);
        batch_destroy(written);
        if (rc)
            return rc;
    }
}

/* Runs the writer of destination `way` until it has written all its queued rows. The writer runs
 * even if no rows are queued. `rows` are the rows that were just queued, or NULL. */
static int run_writer(struct route_op *r, size_t way, const struct batch *rows, struct err *err)
{
    struct exec *x = r->op.x;
    struct op **writer = &r->writers[way];
    if (*writer)
        op_rewind(*writer);
    else if (op_create(x, r->ways[way].writer, writer, err))
        return err->code;
    exec_spool(x, r->plan->slot)->feed = &r->inputs[way];
    if (rows && r->plan->n_carried)
        return queue_with_carried(r, *writer, rows, err);
    return batch_queue_fill(&r->out, *writer, "RETURNING", err);
}

static int write_rows(struct route_op *r, uint32_t oid, const struct batch *rows, struct err *err)
{
    struct exec *x = r->op.x;
    const struct plan_route_way *way =
        bsearch(&oid, r->ways, r->plan->n_ways, sizeof *r->ways, compare_way);
    if (!way)
        return err_set(err, ERR_INTERNAL_ERROR, "a row is routed to unknown table %u", oid);
    if (!way->writer)
        return report_no_partition(x, way, rows, err);
    size_t index = (size_t)(way - r->ways);
    if (batch_queue_push(x, &r->inputs[index], rows, "Routing rows", err))
        return err->code;
    return r->order == PLAN_ROUTE_PHASES ? 0 : run_writer(r, index, rows, err);
}

static int write_batch(struct route_op *r, struct batch *in, struct err *err)
{
    struct exec *x = r->op.x;
    struct vec *oids = &in->cols[r->plan->oid];
    uint32_t n = batch_count(in);
    uint16_t *sel = arena_array(in->arena, uint16_t, n + 1);
    bool *done = arena_array(in->arena, bool, n + 1), in_order = r->order >= PLAN_ROUTE_RUNS;
    int rc = 0;
    if (!in_order)
        kv_yield_count_rows(x->env.txn, n);
    vec_flatten(oids, in->sel, in->n_sel, in->arena);
    for (uint32_t first = 0; !rc && first < n; first++) {
        if (done[first])
            continue;
        int64_t oid = vec_datum(oids, batch_row(in, first)).u.i64;
        struct batch some = *in;
        some.sel = sel;
        some.n_sel = 0;
        for (uint32_t i = first; i < n; i++) {
            bool same = ((const int64_t *)oids->data)[batch_row(in, i)] == oid;
            if ((!same && in_order) || (i > first && r->order == PLAN_ROUTE_ROWS))
                break;
            if (same)
                sel[some.n_sel++] = (uint16_t)batch_row(in, i);
            done[i] |= same;
        }
        rc = write_rows(r, (uint32_t)oid, &some, err);
        if (rc && x->env.failed_row && *x->env.failed_row < some.n_sel)
            *x->env.failed_row = sel[*x->env.failed_row];
    }
    return rc;
}

/* Chooses how the rows of the next input batch are grouped for the writers (enum plan_route_order),
 * and returns how many rows to request. Whether a trigger reads tables (exec.sees_writes) is known
 * only after its writer has started, so the first row is requested alone. */
static uint32_t choose_order(struct route_op *r)
{
    const struct op *child = r->op.child[0];
    bool is_merge_in_turn = r->plan->is_merge && child->in_turn;
    bool is_seen =
        r->op.plan->n_cols > 0 || r->op.x->sees_writes || is_merge_in_turn ||
        (r->order == PLAN_ROUTE_GROUPS && !OPTIMIZATION(route_groups) && !r->op.x->env.source);
    if (is_seen && r->order < PLAN_ROUTE_RUNS && (r->order != PLAN_ROUTE_PHASES || !r->has_begun))
        r->order = PLAN_ROUTE_RUNS;
    bool may_look = r->op.x->sees_writes || (!r->has_begun && r->plan->order >= PLAN_ROUTE_RUNS);
    return r->op.by_row || is_merge_in_turn || (child->in_turn && may_look) ? 1 : BATCH_ROWS;
}

static int route_next_batch(struct route_op *r, struct err *err)
{
    struct batch *in;
    uint32_t rows_max = choose_order(r);
    int rc = 0;
    /* Start the writers of a MERGE in reverse order. BEFORE STATEMENT triggers must fire for INSERT
     * first, whereas AFTER triggers fire for DELETE first. */
    if (r->plan->is_merge && !r->has_begun && r->order != PLAN_ROUTE_PHASES)
        for (uint32_t way = r->plan->n_ways; !rc && way-- > 0;)
            rc = run_writer(r, way, NULL, err);
    r->has_begun = true;
    if (rc || op_next(r->op.child[0], rows_max, &in, err))
        return err->code;
    r->is_done = !in;
    /* A ROUTE that deletes rows that move between partitions ends only after its consumer has
     * inserted all of them. */
    rc = in ? write_batch(r, in, err) : after_queue_finish_moves(r->op.x, err);
    batch_destroy(in);
    for (uint32_t way = 0; !rc && r->is_done && r->plan->is_merge && way < r->plan->n_ways; way++)
        rc = run_writer(r, way, NULL, err);
    return rc;
}

static int next_route(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct route_op *r = (struct route_op *)op;
    while (!r->is_done && batch_queue_is_empty(&r->out))
        if (route_next_batch(r, err))
            return err->code;
    return batch_queue_pop(op->x, &r->out, out, err);
}

static void rewind_route(struct op *op)
{
    struct route_op *r = (struct route_op *)op;
    batch_queue_clear(&r->out);
    r->is_done = false;
}

static void close_route(struct op *op)
{
    struct route_op *r = (struct route_op *)op;
    batch_queue_clear(&r->out);
    for (uint32_t i = 0; i < r->plan->n_ways; i++) {
        batch_queue_clear(&r->inputs[i]);
        op_close(r->writers[i]);
    }
}

static const struct op_vtable route_vtable = {next_route, rewind_route, close_route};

int op_plan_route(struct exec *x, const struct plan_route *plan, struct op **out, struct err *err)
{
    if (bug_if(!exec_spool(x, plan->slot), err))
        return err->code;
    writers_open(x);
    writers_watch(x);
    int rc = op_new(x, &plan->op, sizeof(struct route_op), &route_vtable, out, err);
    if (rc)
        return rc;
    struct route_op *r = (struct route_op *)*out;
    r->plan = plan;
    r->op.pure = false;
    r->ways = plan_at(&x->plan->plan, plan->ways, struct plan_route_way);
    r->writers = op_alloc(x, sizeof(struct op *) * plan->n_ways);
    r->inputs = op_alloc(x, sizeof *r->inputs * plan->n_ways);
    r->order = plan->order;
    /* Ignore the failed execution that this one continues. It left no rows whose exclusion
     * constraints are unchecked, because the writers check them after every batch. */
    x->env.before = NULL;
    for (uint32_t i = 0; !rc && i < plan->n_ways; i++)
        rc = capture_check_writer(&x->plan->plan, r->ways[i].writer, err);
    return rc;
}
