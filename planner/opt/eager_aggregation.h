/* eager_aggregation.h: aggregation below joins, at any level of the join tree (after Yan and
 * Larson).
 *
 * Some inputs are joined and grouped by the columns that the rest of the query reads. Each group
 * carries the number of its rows and partial results. The groups are joined to other inputs or
 * groups, and may be grouped again. An aggregate over several one-to-many joins then takes time in
 * proportion to its inputs, and not to their product. A group that finds several partners counts
 * several times, as each of its rows would have, so no key has to be unique.
 *
 * Invariants:
 * 1. A call is computed early only if it cannot fail (speculation.h), or if no later join discards
 *    rows. The columns of any other call are carried as grouping keys.
 * 2. Equal values are grouped early only if the query cannot tell them apart (eager_keys.c).
 * 3. An input is grouped after its own conditions, which include its row security policies.
 * 4. A left row without a partner counts as one row of NULLs on the right side.
 * 5. A DISTINCT call is computed early only in groups of which at most one reaches a result row.
 */
#ifndef CAIRN_PLANNER_OPT_EAGER_AGGREGATION_H
#define CAIRN_PLANNER_OPT_EAGER_AGGREGATION_H

#include "planner/opt/node/opt.h"

/* *node is the aggregation of `q` above all of its joins. Replaces it by a plan with the same
 * output that aggregates earlier, if that is clearly cheaper, or if it avoids a many-to-many
 * join at little cost. Returns 0 or an error code. */
int plan_eager_aggregation(struct planner *p, const struct query *q, struct pnode **node,
                           struct err *err) MUST_CHECK;
/* *node returns the targets of `q` to an operator that ignores duplicates. Replaces it by a plan
 * that removes them before some joins, by the same rules. That plan ignores the LIMIT and OFFSET of
 * `q`. Returns 0 or an error code. */
int plan_eager_distinct(struct planner *p, const struct query *q, struct pnode **node,
                        struct err *err) MUST_CHECK;
/* Returns whether the joins of `q` can have more rows than any of their inputs. Returns false if
 * they rule out the rewrite. */
bool eager_may_fan_out(struct planner *p, const struct query *q);

#endif
