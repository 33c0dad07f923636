/* cost_inputs.h: what those who price nodes share with cost_inputs.c. */
#ifndef CAIRN_PLANNER_OPT_NODE_COST_INPUTS_H
#define CAIRN_PLANNER_OPT_NODE_COST_INPUTS_H

#include "planner/opt/node/estimate.h"

/* In expression nodes: a subquery that is run for a row, when nothing is known of it. */
enum { SUBQUERY_TERMS = 2000 };

/* Does a hash join by it have a key filter (executor/key_filter.h)? */
bool is_integer_key(const struct expr *e);

#endif
