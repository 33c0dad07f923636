/* adaptive_scan.c: the EITHER operator, shown as "Index or Table" in EXPLAIN. It uses an index if
 * the requested spans contain few entries, and otherwise scans the table, in full or in order.
 *
 * The planner cannot know how many rows fall between $1 and $2. Counting index entries costs about
 * a hundredth of fetching their rows, so the operator counts them each time it starts.
 *
 * With a switch (planner/opt/access/access_switch.c), it is shown as "Switch" and counts nothing.
 */
#include <string.h>

#include "executor/exec_int.h"
#include "executor/op/scan/page_trial.h"

enum { BY_INDEX = 0, BY_TABLE = 1 };
enum { WITH_SWITCH = 0, WITHOUT_SWITCH = 1 };

struct either_op {
    struct op op;
    const struct plan_either *plan;
    struct op *entries;
    struct program switch_program;
    /* The child that runs, or NULL if none has been chosen since the last rewind. */
    struct op *chosen;
};

/* Counts the index entries up to the plan's limit and sets *are_few if it is not exceeded. Entries
 * that arrived in one batch are kept for the index plan. Otherwise the index scan is rewound. */
static int count_entries(struct either_op *e, bool *are_few, struct err *err)
{
    struct op *entries = e->entries;
    struct batch *first = NULL, *b;
    uint64_t rows = 0;
    int rc = 0;
    entries->rows_expected = e->plan->entries_max < BATCH_ROWS ? e->plan->entries_max + 1 : 0;
    entries->rows_suffice = true;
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

/* Returns whether an error ends the statement whichever expression has met it. */
static bool is_statement_error(int code)
{
    static const char *const classes[] = {"08", "40", "53", "57", "58", "XX"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(code), classes[i], 2) == 0)
            return true;
    return false;
}

/* An error of the switch is left to the first child's filter, because no row may need its value. */
static int test_switch(struct either_op *e, struct err *err)
{
    struct arena scratch;
    struct datum on;
    arena_init(&scratch, e->op.x->env.account);
    int rc = program_scalar(e->op.x, &e->switch_program, &scratch, &on, err);
    arena_done(&scratch);
    if (rc && is_statement_error(rc))
        return rc;

    if (rc)
        err_clear(err);
    e->chosen = e->op.child[rc || (!on.null && on.u.b) ? WITH_SWITCH : WITHOUT_SWITCH];
    return 0;
}

static int choose(struct either_op *e, struct err *err)
{
    if (!e->chosen && e->plan->switch_program)
        return test_switch(e, err);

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
    if (plan->trial_share > 0)
        return page_trial_open(x, plan, out, err);

    int rc = op_new(x, &plan->op, sizeof(struct either_op), &either_vtable, out, err);
    if (rc)
        return rc;
    struct either_op *e = (struct either_op *)*out;
    e->plan = plan;
    e->entries = e->op.child[BY_INDEX];
    while (e->entries->child[0])
        e->entries = e->entries->child[0];

    rc = program_open(x, plan->switch_program, &e->switch_program, err);
    op_runs(&e->op, &e->switch_program);
    return rc;
}
