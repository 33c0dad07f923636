/* plan_time.h: the predicted time of a whole plan. Only the node that made the plan may ask. */
#ifndef CAIRN_PLANNER_COST_PLAN_TIME_H
#define CAIRN_PLANNER_COST_PLAN_TIME_H

#include "planner/plan/plan.h"

/* Returns the time of a plan, with each subplan counted as often as it is expected to run. */
float plan_time_predict_us(const struct plan *plan);
/* Returns whether most of the work of some operator is expected not to be needed, as below a LIMIT.
 * Such a plan can be far slower for some values than for others. */
bool plan_time_stops_early(const struct plan *plan);

#endif
