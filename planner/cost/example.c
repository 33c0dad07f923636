/* example.c: adds up the work of a pipeline for each cost constant. */
#include "planner/cost/example.h"

#include <math.h>
#include <string.h>

void cost_example_of(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                     struct cost_example *out)
{
    cost_features(s, pipeline, rows, out->features);
    out->machine = s->machine;
    memset(out->amounts, 0, sizeof out->amounts);
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_node *n = &s->nodes[s->order[i]];
        const struct plan_op *parent = n->parent >= 0 ? s->nodes[n->parent].op : NULL;
        if (n->op->pipeline != pipeline)
            continue;
        cost_op_amounts(n->op->kind, &n->op->work, &rows[n->op->id], false, out->amounts);
        if (parent && cost_is_breaker(parent->kind, n->nth))
            cost_op_amounts(parent->kind, &parent->work, &rows[parent->id], true, out->amounts);
    }
}

double cost_example_analytic_us(const struct cost_example *e)
{
    double us = 0;
    for (uint32_t i = 0; i < COST_COUNT; i++)
        us += (double)e->amounts[i] * cost_constant_on(&e->machine, i);
    return us;
}

bool cost_example_counts(const struct cost_example *e)
{
    double us = cost_example_analytic_us(e);
    return e->cpu_us >= 1 && us >= MODEL_LEAST_US && isfinite(us);
}
