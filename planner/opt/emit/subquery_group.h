/* subquery_group.h: a plan that runs a cached subquery once for a batch of outer rows.
 *
 * A correlated subquery with a cache (../subquery_cache.h) restarts the operators above the cache
 * for each outer row. This module copies those operators into a PLAN_SUB_GROUPED, whose rows carry
 * the number of their outer row:
 *
 *     for one outer row        for a batch
 *     Aggregate                grouping by the number, and a join that restores the empty groups
 *     Top-N Sort, Limit        one sort, and a limit that counts for each number
 *     Keep by Key              the pairs of outer rows and cached rows
 *
 * The executor uses the copy once the cache is filled (executor/op/subquery/subquery_group.h). The
 * copy has no effects, so the executor can discard a run that fails.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_SUBQUERY_GROUP_H
#define CAIRN_PLANNER_OPT_EMIT_SUBQUERY_GROUP_H

#include "planner/opt/node/opt.h"

/* A plan for emit_grouped (slots.h). plan_subplan.h describes its input and its result. */
struct grouped_plan {
    struct pnode *root;
    uint32_t slot;        /* The first of its two spools. */
    struct expr **params; /* The columns of an outer row, without its number. */
    uint32_t n_params;
    struct expr **keys; /* The keys of the cache, in terms of `params`. */
    uint32_t n_keys;
};

/* Returns the grouped plan for the subquery `q` of the given plan_subplan_kind, whose final plan is
 * `root`. Returns NULL if the subquery does not qualify, or if the estimated number of outer rows,
 * `asked`, is too small. */
const struct grouped_plan *group_subplan(struct planner *p, const struct query *q,
                                         const struct pnode *root, uint16_t kind, double asked);
/* Returns whether the join type and the conditions of the APPLY node `apply` allow it to answer a
 * batch of outer rows at once. The conditions are then tested for the whole batch. */
bool apply_may_batch(const struct pnode *apply);
/* Returns the grouped plan for the inner side of the APPLY node `apply`, or NULL. */
const struct grouped_plan *group_apply(struct planner *p, const struct pnode *apply);

#endif
