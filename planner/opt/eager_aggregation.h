/* eager_aggregation.h: aggregation before joins (after Yan and Larson).
 *
 * The inputs of an inner join are divided into early and late ones. The early inputs are joined and
 * grouped by the columns that the rest of the query reads. These groups are joined to the late
 * inputs, and a second aggregation combines their partial results. A group that finds several
 * partners counts several times, as each of its rows would have, so no key has to be unique.
 *
 * The right side of a single LEFT JOIN can be early too, if each call is count(*) or has a column
 * of that side as its argument. A left row without a partner then has null partial results.
 *
 * The first aggregation sees rows that a late join discards, so its arguments must not be able to
 * fail (speculation.h).
 */
#ifndef CAIRN_PLANNER_OPT_EAGER_AGGREGATION_H
#define CAIRN_PLANNER_OPT_EAGER_AGGREGATION_H

#include "planner/opt/node/opt.h"

/* *node is the aggregation of `q` above all of its joins. Replaces it by a plan with the same
 * output that aggregates earlier, if that is clearly cheaper. Returns 0 or an error code. */
int plan_eager_aggregation(struct planner *p, const struct query *q, struct pnode **node,
                           struct err *err) MUST_CHECK;
/* *node returns the targets of `q` to an operator that ignores duplicates. Replaces it by a plan
 * that removes them before some joins, if that is clearly cheaper. Returns 0 or an error code. */
int plan_eager_distinct(struct planner *p, const struct query *q, struct pnode **node,
                        struct err *err) MUST_CHECK;

#endif
