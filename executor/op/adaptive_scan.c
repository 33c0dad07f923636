/* adaptive_scan.c: EITHER: by an index if its spans hold few entries, else by the whole table.
 *
 * How many rows lie between $1 and $2 is not known when a plan is made. Counting entries costs a
 * hundredth of following them, so the count is taken at each start.
 */
#include "executor/exec_int.h"

enum { BY_INDEX = 0, BY_TABLE = 1 };

struct either_op {
    struct op op;
    const struct plan_either *plan;
    struct op *entries;
    struct op *chosen; /* NULL: not yet, since the last start */
};

/* Entries that came as one batch are given again; more are read again. */
static int count_entries(struct either_op *e, bool *are_few, struct err *err)
{
    struct op *entries = e->entries;
    struct batch *first = NULL, *b;
    uint64_t rows = 0;
    int rc = 0;
    while (rows <= e->plan->entries_max && !(rc = op_next(entries, BATCH_ROWS, &b, err)) && b) {
        rows += batch_count(b);
        if (first)
            batch_destroy(b);
        else
            first = b;
    }
    *are_few = rows <= e->plan->entries_max;
    entries->actual.rows -= rows;
    if (!rc && *are_few && (!first || batch_count(first) == rows)) {
        entries->pending = first;
        return 0;
    }
    batch_destroy(first);
    op_rewind(entries);
    return rc;
}

static int choose(struct either_op *e, struct err *err)
{
    bool are_few;
    int rc = e->chosen ? 0 : count_entries(e, &are_few, err);
    if (rc || e->chosen)
        return rc;
    e->chosen = e->op.child[are_few ? BY_INDEX : BY_TABLE];
    return 0;
}

static int next_either(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct either_op *e = (struct either_op *)op;
    int rc = choose(e, err);
    if (rc)
        return rc;
    e->chosen->drained = op->drained;
    return op_next(e->chosen, rows_max, out, err);
}

static void rewind_either(struct op *op)
{
    ((struct either_op *)op)->chosen = NULL;
}

static const struct op_vtable either_vtable = {next_either, rewind_either, NULL};

int op_plan_either(struct exec *x, const struct plan_either *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct either_op), &either_vtable, out, err);
    if (rc)
        return rc;
    struct either_op *e = (struct either_op *)*out;
    struct op *lookup = e->op.child[BY_INDEX];
    while (lookup && lookup->plan->kind != PLAN_OP_LOOKUP_JOIN)
        lookup = lookup->child[0];
    if (bug_if(!lookup, err))
        return err->code;
    e->plan = plan;
    e->entries = lookup->child[0];
    return 0;
}
