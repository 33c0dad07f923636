/* join_learned.h: learned corrections for the sets of a group of joins.
 *
 * The factors (planner/learn/row_model.h) of a group are:
 * - each edge of the join graph alone, with the conditions of either end, and with those of both;
 * - each longer path from a restricted input to another one, or to a larger table;
 * - all of those paths together, and the whole group, for what remains unexplained.
 */
#ifndef CAIRN_PLANNER_OPT_JOIN_LEARNED_H
#define CAIRN_PLANNER_OPT_JOIN_LEARNED_H

#include "planner/opt/join_int.h"

/* Returns NULL if the statement learns no row counts. The group must have its graph. */
struct join_learned *join_learned_create(struct planner *p, const struct group *g);
/* Returns the estimated rows of a set of the group's inputs, with any learned correction. */
double join_learned_rows(const struct group *g, uint64_t set);
/* Links a join's node to its factors, and tightens its upper bound if they have been observed. */
void join_learned_mark(const struct group *g, struct unit *joined);

#endif
