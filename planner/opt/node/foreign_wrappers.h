/* foreign_wrappers.h: finds the wrapper of a foreign table, and starts the queries for it. */
#ifndef CAIRN_PLANNER_OPT_NODE_FOREIGN_WRAPPERS_H
#define CAIRN_PLANNER_OPT_NODE_FOREIGN_WRAPPERS_H

#include "planner/bind/foreign_query.h"
#include "planner/opt/node/opt.h"

/* Returns NULL if the table's wrapper has no handler. */
const struct foreign_planner *foreign_wrappers_find(const struct planner *p, const struct rel *rel);
/* Returns an empty query that reads `rel`, or other queries if that is NULL. */
struct foreign_query foreign_wrappers_begin(struct planner *p, const struct rel *rel);

#endif
