/* page_trial.c: runs a plan that stops early within a budget, and another plan if that fails. */
#include "executor/op/scan/page_trial.h"

#include <math.h>

#include "base/config/optimization.h"
#include "executor/batch_store.h"

enum { PAGE = 0, ALL_ROWS = 1 };

enum trial_state { TRIAL_NOT_RUN, TRIAL_SUCCEEDED, TRIAL_FAILED };

struct page_trial {
    struct op op;
    double share;
    enum trial_state state;
    struct batch_store *rows; /* The rows of the first child, or NULL if it has returned none. */
    struct batch_reader reader;
    uint64_t next_row;
};

/* ---- the budget ---- */

/* The estimates of these operators may describe the page, and not all rows. */
static bool only_reduces_rows(const struct op *op)
{
    uint16_t kind = op->plan->kind;
    return kind == PLAN_OP_PROJECT || kind == PLAN_OP_FILTER || kind == PLAN_OP_LIMIT ||
           kind == PLAN_OP_AGGREGATE || kind == PLAN_OP_DISTINCT;
}

/* Returns the input that `op` reads in step with its own rows, or NULL. */
static struct op *find_streamed_input(const struct op *op)
{
    uint16_t kind = op->plan->kind;
    bool is_join =
        kind == PLAN_OP_LOOKUP_JOIN || kind == PLAN_OP_HASH_JOIN || kind == PLAN_OP_NESTED_JOIN;
    return is_join || only_reduces_rows(op) ? op->child[0] : NULL;
}

static bool returns_groups_in_turn(const struct op *op)
{
    for (; op; op = find_streamed_input(op))
        if (op->plan->kind == PLAN_OP_AGGREGATE)
            return ((const struct plan_aggregate *)op->plan)->order.n;
    return false;
}

/* Returns the part of the budget that is available once the first child has returned `row_count`
 * rows. Groups that arrive in turn must earn most of it, so that a hopeless trial ends soon. */
static double find_earned_part(const struct page_trial *t, uint64_t row_count)
{
    const double first_part = 0.25, page_part = 1.5;
    const struct op *page = t->op.child[PAGE];
    if (!returns_groups_in_turn(page))
        return 1;
    return fmin(first_part + page_part * ((double)row_count + 1) / (page->plan->rows_est + 1), 1);
}

static void start_meters(const struct page_trial *t)
{
    for (struct op *op = t->op.child[PAGE]; op; op = find_streamed_input(op)) {
        op->is_metered = !only_reduces_rows(op);
        op->is_over_budget = false;
        op->rows_left = (int32_t)OPTIMIZATION(page_trial_rows);
        op->lanes_tried = true; /* Parallel workers would run copies that have no budget. */
    }
}

static void grant_rows(const struct page_trial *t, double part)
{
    for (struct op *op = t->op.child[PAGE]; op; op = find_streamed_input(op)) {
        double rows = op->rows_left + part * t->share * op->plan->rows_est;
        op->rows_left = (int32_t)fmin(rows, INT32_MAX);
    }
}

static bool is_over_budget(const struct page_trial *t)
{
    for (const struct op *op = t->op.child[PAGE]; op; op = find_streamed_input(op))
        if (op->is_over_budget)
            return true;
    return false;
}

/* ---- the operator ---- */

static void rewind_trial(struct op *op)
{
    struct page_trial *t = (struct page_trial *)op;
    batch_reader_done(&t->reader);
    batch_store_destroy(op->x->env.task, t->rows);
    t->rows = NULL;
    t->next_row = 0;
    t->state = TRIAL_NOT_RUN;
}

static int store_page(struct page_trial *t, struct err *err)
{
    const struct exec_env *env = &t->op.x->env;
    double granted = 0;
    for (;;) {
        double earned = find_earned_part(t, batch_store_rows(t->rows));
        grant_rows(t, earned - granted);
        granted = earned;

        struct batch *batch;
        int rc = op_next(t->op.child[PAGE], BATCH_ROWS, &batch, err);
        if (rc || !batch)
            return rc;

        if (!t->rows)
            t->rows = batch_store_create(env->account, env->spill);
        rc = batch_store_add(env->task, t->rows, batch, err);
        batch_destroy(batch);
        if (rc)
            return rc;
    }
}

static int run_trial(struct page_trial *t, struct err *err)
{
    struct err failure = {0};
    start_meters(t);
    int rc = store_page(t, &failure);
    bool has_failed = is_over_budget(t);
    if (rc && !(has_failed && rc == ERR_PROGRAM_LIMIT_EXCEEDED)) {
        *err = failure;
        return rc;
    }

    op_release(t->op.child[PAGE]);
    if (has_failed)
        rewind_trial(&t->op);
    t->state = has_failed ? TRIAL_FAILED : TRIAL_SUCCEEDED;
    return 0;
}

static int next_trial(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct page_trial *t = (struct page_trial *)op;
    if (t->state == TRIAL_NOT_RUN && run_trial(t, err))
        return err->code;

    if (t->state == TRIAL_FAILED) {
        op->child[ALL_ROWS]->drained = op->drained;
        return op_next(op->child[ALL_ROWS], rows_max, out, err);
    }

    if (t->next_row == batch_store_rows(t->rows))
        return 0;
    if (batch_store_read(op->x->env.task, t->rows, &t->reader, t->next_row, rows_max, out, err))
        return err->code;
    t->next_row += batch_count(*out);
    return 0;
}

static const struct op_vtable trial_vtable = {
    .next = next_trial, .rewind = rewind_trial, .close = rewind_trial};

int page_trial_open(struct exec *x, const struct plan_either *plan, struct op **out,
                    struct err *err)
{
    if (op_new(x, &plan->op, sizeof(struct page_trial), &trial_vtable, out, err))
        return err->code;

    ((struct page_trial *)*out)->share = plan->trial_share;
    return 0;
}
