/* cost_inputs.h: declarations that cost_inputs.c shares with the other code that costs plan nodes.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_COST_INPUTS_H
#define CAIRN_PLANNER_OPT_NODE_COST_INPUTS_H

#include "planner/opt/node/estimate.h"

/* The assumed cost of running an unknown subquery for one row, as a number of expression nodes. */
enum { SUBQUERY_TERMS = 2000 };

/* Returns whether `e` is an integer-like key, for which a hash join builds a key filter
 * (executor/key_filter.h). */
bool is_integer_key(const struct expr *e);

#endif
