/* outer_join_reorder.h: rewrites (a LEFT JOIN b) JOIN c as (a JOIN c) LEFT JOIN b, if the join with
 * c does not read b.
 *
 * The inner joins then form one group whose order can be searched, and b is probed only for the
 * rows that survive them. A LEFT JOIN never drops a row, so doing it last costs at worst one lookup
 * for each result row.
 */
#ifndef CAIRN_PLANNER_REWRITE_OUTER_JOIN_REORDER_H
#define CAIRN_PLANNER_REWRITE_OUTER_JOIN_REORDER_H

#include "planner/opt/node/opt.h"

/* Moves the LEFT JOINs of `q` above its inner joins where possible. Call it after outer joins have
 * been reduced to inner joins. */
void put_left_joins_last(struct planner *p, struct query *q);

#endif
