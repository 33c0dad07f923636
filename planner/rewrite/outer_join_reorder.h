/* outer_join_reorder.h: (a LEFT JOIN b) JOIN c, where c is joined to a, is (a JOIN c) LEFT JOIN b.
 *
 * The inner joins then are one group, whose order is searched, and b is asked only for the rows
 * that are left. A LEFT JOIN drops no row, so doing it last costs a look-up for each row of the
 * result at worst.
 */
#ifndef CAIRN_PLANNER_REWRITE_OUTER_JOIN_REORDER_H
#define CAIRN_PLANNER_REWRITE_OUTER_JOIN_REORDER_H

#include "planner/opt/node/opt.h"

/* After outer joins were reduced. */
void put_left_joins_last(struct planner *p, struct query *q);

#endif
