/* foreign_change.h: plans an UPDATE or DELETE that a foreign server runs as one statement. */
#ifndef CAIRN_PLANNER_OPT_FOREIGN_CHANGE_H
#define CAIRN_PLANNER_OPT_FOREIGN_CHANGE_H

#include "planner/opt/node/opt.h"

/* Returns a FIRE node with `remote_write`, or NULL if `q` must be run row by row. */
struct pnode *foreign_change_plan(struct planner *p, struct query *q);

#endif
