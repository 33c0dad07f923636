/* subquery_aggregate.h: lets the cache of a correlated aggregate hold one result for each key,
 * instead of that key's rows (subquery_cache.h).
 *
 *     Aggregate                      Aggregate that returns the cached result, or that of no rows
 *       Keep by Key                    Keep by Key
 *         the rows of all keys           Aggregate of those rows, grouped by the key
 *         the rows of one key            Aggregate of those rows
 *
 * A call may fail for a key that the query never asks for. The cache is then given up, and the plan
 * for one key decides whether the error occurs.
 */
#ifndef CAIRN_PLANNER_OPT_SUBQUERY_AGGREGATE_H
#define CAIRN_PLANNER_OPT_SUBQUERY_AGGREGATE_H

#include "planner/opt/node/opt.h"

/* Returns such a plan with the output of the AGGREGATE node `whole`. Returns `whole` if that is
 * impossible, or if it would hardly shrink the cache. */
struct pnode *subquery_aggregate_push_down(struct planner *p, struct pnode *whole);

#endif
