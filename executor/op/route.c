/* route.c: rows to the writers of their partitions (planner/plan/plan_route.h). A writer is built
 * when its first row comes. */
#include <stdlib.h>

#include "base/compute.h"
#include "executor/trigger.h"
#include "executor/write_int.h"
#include "executor/writers.h"
#include "types/type/type.h"

struct route_op {
    struct op op;
    const struct plan_route *plan;
    const struct plan_route_way *ways;
    struct op **writers; /* by way */
    struct batch_list out;
    uint32_t at;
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

static int refuse_row(struct exec *x, const struct plan_route_way *way, const struct batch *rows,
                      struct err *err)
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

static int write_rows(struct route_op *r, uint32_t oid, const struct batch *rows, struct err *err)
{
    struct exec *x = r->op.x;
    const struct plan_route_way *way =
        bsearch(&oid, r->ways, r->plan->n_ways, sizeof *r->ways, compare_way);
    if (!way)
        return err_set(err, ERR_INTERNAL_ERROR, "a row is routed to unknown table %u", oid);
    if (!way->writer)
        return refuse_row(x, way, rows, err);
    if (way->holds_back) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "moving a row out of a partition with a BEFORE UPDATE trigger is not supported");
        return err_hint(err, "Delete the row and insert it.");
    }
    struct op **writer = &r->writers[way - r->ways];
    struct spool *spool = exec_spool(x, r->plan->slot);
    if (*writer)
        op_rewind(*writer);
    else if (op_create(x, way->writer, writer, err))
        return err->code;
    batch_list_clear(&spool->store);
    int rc = batch_list_add(x, &spool->store, rows, "partitions", err);
    return rc ? rc : batch_list_fill(&r->out, *writer, "RETURNING", err);
}

/* All rows of a partition at once; but only neighbours where their order shows. */
static int write_batch(struct route_op *r, struct batch *in, struct err *err)
{
    struct exec *x = r->op.x;
    struct vec *oids = &in->cols[r->plan->oid];
    uint32_t n = batch_count(in);
    uint16_t *sel = arena_array(in->arena, uint16_t, n + 1);
    bool *done = arena_array(in->arena, bool, n + 1), in_order = r->plan->op.n_cols > 0;
    int rc = 0;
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
            if (!same && in_order)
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

static int next_route(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct route_op *r = (struct route_op *)op;
    while (r->at == r->out.n) {
        struct batch *in;
        uint64_t affected = op->x->affected;
        batch_list_clear(&r->out);
        r->at = 0;
        int rc = op_next(op->child[0], BATCH_ROWS, &in, err);
        if (rc || !in)
            return rc;
        struct target *whole = *writers_whole(op->x);
        uint32_t noted = triggers_mark(whole);
        rc = write_batch(r, in, err);
        batch_destroy(in);
        if (rc) {
            op->x->affected = affected; /* for who goes on from this batch (exec_env.before) */
            triggers_forget(whole, noted);
            return rc;
        }
    }
    *out = r->out.batches[r->at];
    r->out.batches[r->at++] = NULL;
    return 0;
}

static void close_route(struct op *op)
{
    struct route_op *r = (struct route_op *)op;
    batch_list_clear(&r->out);
    for (uint32_t i = 0; i < r->plan->n_ways; i++)
        op_close(r->writers[i]);
}

static const struct op_vtable route_vtable = {next_route, NULL, close_route};

int op_plan_route(struct exec *x, const struct plan_route *plan, struct op **out, struct err *err)
{
    if (bug_if(!exec_spool(x, plan->slot), err))
        return err->code;
    int rc = op_new(x, &plan->op, sizeof(struct route_op), &route_vtable, out, err);
    if (rc)
        return rc;
    struct route_op *r = (struct route_op *)*out;
    r->plan = plan;
    r->op.pure = false;
    r->ways = plan_at(&x->plan->plan, plan->ways, struct plan_route_way);
    r->writers = op_alloc(x, sizeof(struct op *) * plan->n_ways);
    if (x->env.before) /* its writers have settled every batch */
        x->affected = x->env.before->affected;
    x->env.before = NULL;
    return 0;
}
