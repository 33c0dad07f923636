/* join_removal.h: removes or simplifies LEFT JOINs whose right-side columns are not used. Views and
 * ORMs often produce such joins.
 *
 *     a LEFT JOIN b ON b.key = a.x                   becomes a: each row has at most one match
 *     SELECT DISTINCT ... a LEFT JOIN b              becomes a: duplicates are removed anyway
 *     a LEFT JOIN b ON b.y = a.x WHERE b.y IS NULL   becomes an anti-join
 */
#ifndef CAIRN_PLANNER_OPT_JOIN_REMOVAL_H
#define CAIRN_PLANNER_OPT_JOIN_REMOVAL_H

#include "planner/opt/node/opt.h"

/* Removes or simplifies the unneeded LEFT JOINs of the whole statement, and returns whether
 * anything changed. The caller must run mark_used before the call, and again after it if the result
 * is true. */
bool remove_useless_left_joins(struct planner *p);

#endif
