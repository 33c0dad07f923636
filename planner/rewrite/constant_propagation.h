/* constant_propagation.h: a.x = 5 and a.x = s.y say s.y = 5. Where s is a subquery or a partitioned
 * table, which no join looks up by its keys, that is added: the one reads a group and the other a
 * partition. */
#ifndef CAIRN_PLANNER_REWRITE_CONSTANT_PROPAGATION_H
#define CAIRN_PLANNER_REWRITE_CONSTANT_PROPAGATION_H

#include "planner/opt/node/opt.h"

/* After outer joins were reduced. */
void carry_values(struct planner *p, struct query *q);

#endif
