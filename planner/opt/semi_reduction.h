/* semi_reduction.h: shrinks the hash table of a LEFT JOIN whose left side is small.
 *
 * A LEFT JOIN hashes its right side. If the left side is cheap, it can run a second time to select
 * the right rows that have a partner: L LEFT JOIN R becomes L LEFT JOIN (R SEMI JOIN L).
 */
#ifndef CAIRN_PLANNER_OPT_SEMI_REDUCTION_H
#define CAIRN_PLANNER_OPT_SEMI_REDUCTION_H

#include "planner/opt/node/opt.h"

/* Returns a copy of the plan `n`, or NULL unless it is small, cannot fail, has no effect, and
 * returns the same rows each time. */
struct pnode *copy_repeatable_plan(struct planner *p, const struct pnode *n);

#endif
