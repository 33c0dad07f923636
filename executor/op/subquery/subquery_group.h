/* subquery_group.h: runs a correlated subquery once for a batch of outer rows.
 *
 * After a KEPT operator has cached the rows of all keys, restarting the operators above it takes
 * most of the time of each run. This module joins a batch of outer rows with the cached rows, and
 * passes the pairs through one run of the subquery's PLAN_SUB_GROUPED (plan_subplan.h).
 *
 * Before that, it announces the keys of the batch to the operator, which may fill its cache for
 * them. An outer row stays unanswered if the cache lacks its key, or if its key has many rows,
 * since a restart then costs little in comparison. All rows stay unanswered if the run fails,
 * because the query may never need the row that failed. The caller runs the ordinary plan for
 * unanswered rows, in their turn.
 */
#ifndef CAIRN_EXECUTOR_OP_SUBQUERY_SUBQUERY_GROUP_H
#define CAIRN_EXECUTOR_OP_SUBQUERY_SUBQUERY_GROUP_H

#include "executor/group_answers.h"

/* Returns whether the KEPT operator `cache` wants to see the next keys, or whether it is filled and
 * the grouped plan is worth running. */
bool subquery_group_is_ready(const struct op *cache, const struct group_demand *demand);
/* Computes the results for one or more live rows of `args`, starting with the live row `from`. The
 * columns of `args` must be flat. The caller clears *out, also after a failure. */
int subquery_group_run(struct op *cache, const struct group_demand *demand,
                       const struct batch *args, uint32_t from, struct group_answers *out,
                       struct err *err) MUST_CHECK;

#endif
