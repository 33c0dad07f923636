/* exec_first_rows.c: prepares an execution whose rows are fetched in portions. */
#include "executor/exec_first_rows.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "planner/cost/cost.h"
#include "planner/plan/plan_fragment.h"

enum { DEPTH_MAX = 64 }; /* Deeper operators are not examined. */

/* Returns whether rows could stream from a leaf of the subtree to the client, but for an exchange
 * that collects them. `is_collected` says that there is such an exchange above the subtree. */
static bool delays_rows(const struct exec_plan *plan, const struct plan_op *op, bool is_collected,
                        uint32_t depth)
{
    while (op->kind == PLAN_OP_EXCHANGE) {
        const struct plan_exchange *exchange = (const struct plan_exchange *)op;
        is_collected |= !exchange->repeats_order;
        op = plan_at(&plan->plan, fragment_of(plan, exchange)->root, struct plan_op);
    }
    for (int i = 0; i < op->n_children && depth < DEPTH_MAX; i++)
        if (!cost_is_breaker(op->kind, i) &&
            delays_rows(plan, plan_at(&plan->plan, op->children[i], struct plan_op), is_collected,
                        depth + 1))
            return true;
    return is_collected && !op->n_children;
}

/* A setting can change between two fetches, so an expression that reads one must not be computed
 * ahead. Returns whether the rows of `op` stream from such an expression. */
static bool forbid_computing_ahead(struct op *op, uint32_t depth)
{
    /* Each run of an inner side reads the settings again, also in its spans and below its sorts. */
    bool runs_again = op->plan->kind == PLAN_OP_APPLY || op->plan->kind == PLAN_OP_RECURSIVE;
    bool reads_settings =
        op->reads_settings || (runs_again && (op->x->plan->head->flags & PLAN_READS_SETTINGS));

    /* The instances of a fragment run ahead with the settings of the first fetch. An exchange that
     * is marked either replaces them when a setting changes, or runs its fragment in place. */
    if (plan_exchange_reads_settings(&op->x->plan->plan, op->plan)) {
        op->reads_settings = reads_settings = true;
        struct op *in_place = op->vt->in_place(op);
        if (in_place && depth < DEPTH_MAX)
            forbid_computing_ahead(in_place, depth + 1);
    }

    /* A WITH query computes its rows only when a reader asks for them. */
    bool is_with = op->plan->kind == PLAN_OP_WITH;
    for (int i = 0; i < 2 && depth < DEPTH_MAX; i++)
        if (op->child[i] && (is_with || !cost_is_breaker(op->plan->kind, i)))
            reads_settings |= forbid_computing_ahead(op->child[i], depth + 1);

    op->pure &= !reads_settings;
    op->follows_settings |= reads_settings;
    return reads_settings;
}

bool exec_follow_settings(struct exec *x)
{
    x->is_cursor = true;
    bool computes = compute_open(x->env.task); /* The operators of fragments may be built. */
    bool reads_settings = forbid_computing_ahead(x->root, 0);
    compute_close(x->env.task, computes);
    return reads_settings;
}

void exec_refresh_settings(struct exec *x)
{
    const struct plan *plan = &x->plan->plan;
    if (!x->is_cursor || x->plan->head->fragments.n == 1)
        return;

    bool has_outdated = false;
    for (uint32_t i = 0; i < x->plan->head->subplans.n; i++) {
        struct exec_subplan *s = &x->subplans[i];
        if (s->has_value && plan_is_setting_value(plan, s->plan)) {
            s->has_value = false;
            has_outdated = true;
        }
    }
    if (has_outdated)
        exec_set_outer(x);
}

void exec_prefer_first_rows(struct exec *x)
{
    x->is_cursor = true;
    if (x->env.remote && x->plan->head->fragments.n > 1 && !x->root->actual.executed &&
        x->plan->head->command == PLAN_SELECT &&
        x->plan->head->cost_est >= (float)OPTIMIZATION(first_rows_cost_us) &&
        delays_rows(x->plan, x->root->plan, false, 0))
        x->env.remote = NULL;
}

void exec_promise_rows(struct exec *x, uint64_t count)
{
    x->promised_rows = count;
}
