/* used.h: removal of one output column of a query. opt.h declares the rest of used.c. */
#ifndef CAIRN_PLANNER_REWRITE_USED_H
#define CAIRN_PLANNER_REWRITE_USED_H

#include "planner/opt/node/opt.h"

/* Replaces a target that no other query reads by NULL, unless `q` itself needs it or computing it
 * has an effect. Returns whether anything changed. */
bool drop_unused_target(struct planner *p, struct query *q, uint32_t target);

#endif
