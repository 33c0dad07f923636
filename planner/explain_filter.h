/* explain_filter.h: names the runtime filter that dropped a scan's rows, in all formats of EXPLAIN.
 *
 * The executor has one counter for both kinds of filter. A scan never has both, because the filter
 * of a join does not pass through a sort.
 */
#ifndef CAIRN_PLANNER_EXPLAIN_FILTER_H
#define CAIRN_PLANNER_EXPLAIN_FILTER_H

#include "planner/plan/plan_op.h"

/* Returns whether all input rows of `op` go to a sort. `feeds_sort` says so for its output. */
static inline bool explain_input_feeds_sort(const struct plan_op *op, bool feeds_sort)
{
    return op->kind == PLAN_OP_SORT ||
           (feeds_sort && (op->kind == PLAN_OP_PROJECT || op->kind == PLAN_OP_EXCHANGE));
}

/* Returns whether the operator counts in plan_actual.asked the pairs that its filter has tested,
 * and in plan_actual.values_decoded the values of operands that it has computed and kept. */
static inline bool explain_tests_pairs(const struct plan_op *op)
{
    return op->kind == PLAN_OP_HASH_JOIN || op->kind == PLAN_OP_NESTED_JOIN ||
           op->kind == PLAN_OP_KEPT;
}

static inline const char *explain_filter_label(bool feeds_sort)
{
    return feeds_sort ? "Rows Removed by Top-N Filter" : "Rows Removed by Join Keys";
}

#endif
