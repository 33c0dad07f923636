/* param_conditions.h: finds the places of a query where parameter values matter to its plan, and
 * applies what is known about them (opt/node/param_probe.h). */
#ifndef CAIRN_PLANNER_REWRITE_PARAM_CONDITIONS_H
#define CAIRN_PLANNER_REWRITE_PARAM_CONDITIONS_H

#include "planner/opt/node/opt.h"

/* Replaces the switches of optional filters, such as the first arm of `$1 IS NULL OR a = $1`, by
 * their values, and estimates limits and arrays. Constant folding must follow. */
int probe_query(struct planner *p, struct query *q, struct err *err) MUST_CHECK;
/* Returns whether the bigint `count` is above 0 in every execution of this plan. */
bool is_known_positive(struct planner *p, struct expr *count);

#endif
