/* subquery_cache.h: FROM and WHERE of a subquery that equalities tie to the row that asks it, with
 * a second way beside the plan for one row: the rows for all of them, kept by these keys
 * (plan_kept). What stands above, an aggregate, a LIMIT, an EXISTS, does not know which way runs.
 */
#ifndef CAIRN_PLANNER_OPT_SUBQUERY_CACHE_H
#define CAIRN_PLANNER_OPT_SUBQUERY_CACHE_H

#include "planner/opt/node/opt.h"

/* *rows: the plan for one row, of q's FROM and these terms; replaced if there is a second way. */
int plan_kept(struct planner *p, const struct query *q, struct expr **terms, uint32_t n_terms,
              struct pnode **rows, struct err *err) MUST_CHECK;

#endif
