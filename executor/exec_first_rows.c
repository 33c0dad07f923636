/* exec_first_rows.c: prepares an execution whose rows are fetched in portions. */
#include "executor/exec_first_rows.h"

#include "base/config/optimization.h"
#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "planner/cost/cost.h"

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
    bool reads_settings = op->reads_settings;
    for (int i = 0; i < 2 && depth < DEPTH_MAX; i++)
        if (op->child[i] && !cost_is_breaker(op->plan->kind, i))
            reads_settings |= forbid_computing_ahead(op->child[i], depth + 1);

    op->pure &= !reads_settings;
    return reads_settings;
}

bool exec_follow_settings(struct exec *x)
{
    return forbid_computing_ahead(x->root, 0);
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
