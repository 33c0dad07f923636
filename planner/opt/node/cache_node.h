/* cache_node.h: builds the plan node of a subquery's cache (subquery_cache.h). */
#ifndef CAIRN_PLANNER_OPT_NODE_CACHE_NODE_H
#define CAIRN_PLANNER_OPT_NODE_CACHE_NODE_H

#include "planner/opt/node/opt.h"

/* Returns a cache that runs `one` for each outer row, or finds the outer `values` among the `keys`
 * of the rows of `all`. It has the columns and the cost of `one`. */
struct pnode *cache_node_new(struct planner *p, struct pnode *all, struct pnode *one,
                             struct expr *const *keys, struct expr *const *values, uint32_t count);

#endif
