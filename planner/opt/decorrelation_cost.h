/* decorrelation_cost.h: decides by cost whether a correlated aggregate becomes a join. */
#ifndef CAIRN_PLANNER_OPT_DECORRELATION_COST_H
#define CAIRN_PLANNER_OPT_DECORRELATION_COST_H

#include "planner/rewrite/decorrelation.h"

/* Sets *is_refused if a run for each outer value is cheaper than the join. If there are more runs
 * than estimated, subquery_cache.h limits the loss. Returns 0 or an error code. */
int judge_decorrelation(struct planner *p, const struct decorrelation_offer *d, bool *is_refused,
                        struct err *err) MUST_CHECK;

#endif
