/* plan_time.c: adds up the predicted times of a plan and its subplans. */
#include "planner/cost/plan_time.h"

#include <float.h>
#include <math.h>

#include "planner/cost/pipeline.h"
#include "planner/plan/plan_subplan.h"

/* The time of some subplans, divided by whether it recurs with each run of the plan around them. */
struct subplan_time {
    double each_us, once_us;
};

/* The LIMIT that is expected to save the largest share of its input's work. */
struct cut {
    double share; /* Of the work that remains. */
    double rows;
};

static struct cut find_cut(const struct plan *plan)
{
    struct arena arena;
    struct cost_shape shape;
    arena_init(&arena, NULL);
    cost_shape_init(plan, &arena, &shape);
    struct cut cut = {.share = 1};
    for (uint32_t i = 0; i < shape.n_order; i++) {
        const struct cost_node *n = &shape.nodes[shape.order[i]];
        const struct plan_op *limit = n->parent < 0 ? NULL : shape.nodes[n->parent].op;
        if (limit && limit->kind == PLAN_OP_LIMIT &&
            (double)limit->cost_est < cut.share * (double)n->op->cost_est)
            cut =
                (struct cut){(double)(limit->cost_est / n->op->cost_est), (double)limit->rows_est};
    }
    arena_done(&arena);
    return cut;
}

static const struct plan_subplan_counted *find_subplan(const struct plan *plan, uint32_t number)
{
    return plan_at(plan, plan_list_get(plan, plan_head(plan)->subplans, number),
                   struct plan_subplan_counted);
}

static double price_root(const struct plan *plan, const struct plan_subplan *subplan)
{
    return (double)plan_at(plan, subplan->root, struct plan_op)->cost_est;
}

/* Returns the time of a subplan for `runs` rows. The executor changes to a plan for all keys once
 * it has spent the time of that plan. */
static double price_runs(const struct plan *plan, const struct plan_subplan *subplan, double runs)
{
    const struct plan_op *root = plan_at(plan, subplan->root, struct plan_op);
    double us = runs * price_root(plan, subplan);
    if (subplan->many)
        us = fmin(us, 2 * price_root(plan, &find_subplan(plan, subplan->many - 1)->entry.subplan));

    while (root->kind != PLAN_OP_KEPT && root->n_children)
        root = plan_at(plan, root->children[0], struct plan_op);
    if (root->kind == PLAN_OP_KEPT && !subplan->many) {
        double all_us = (double)plan_at(plan, root->children[0], struct plan_op)->cost_est;
        double above_us = fmax(price_root(plan, subplan) - (double)root->cost_est, 0);
        us = fmin(us, 2 * all_us + runs * above_us);
    }
    return us;
}

/* Sums the subplans from `first` up to `end`. Each one follows those that are inside it. A subplan
 * that is asked for more rows than the LIMIT returns is taken to be below it. */
static struct subplan_time sum_subplans(const struct plan *plan, uint32_t first, uint32_t end,
                                        struct cut cut)
{
    struct subplan_time sum = {0};
    while (end > first) {
        const struct plan_subplan_counted *counted = find_subplan(plan, --end);
        const struct plan_subplan *subplan = &counted->entry.subplan;
        if (subplan->kind == PLAN_SUB_GROUPED)
            continue;

        struct subplan_time inner =
            sum_subplans(plan, counted->first_inner, end, (struct cut){.share = 1});
        end = counted->first_inner;
        if (subplan->kind == PLAN_SUB_MANY)
            continue;

        bool reads_row = counted->entry.row_inputs && subplan->kind != PLAN_SUB_IN;
        double asked = (double)counted->asked_est;
        double runs = reads_row ? fmax(fmax(asked * cut.share, fmin(asked, cut.rows)), 1) : 1;
        double us = price_runs(plan, subplan, runs) + runs * inner.each_us;
        *(reads_row || counted->entry.inputs ? &sum.each_us : &sum.once_us) += us;
        sum.once_us += inner.once_us;
    }
    return sum;
}

float plan_time_predict_us(const struct plan *plan)
{
    uint32_t count = plan_head(plan)->subplans.n;
    if (!count)
        return plan_head(plan)->cost_est;

    struct subplan_time sum = sum_subplans(plan, 0, count, find_cut(plan));
    return (float)fmin((double)plan_head(plan)->cost_est + sum.each_us + sum.once_us, FLT_MAX);
}

bool plan_time_stops_early(const struct plan *plan)
{
    return find_cut(plan).share < 0.5;
}
