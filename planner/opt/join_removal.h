/* join_removal.h: LEFT JOINs whose columns nobody reads, as views and ORMs write them.
 *
 *     a LEFT JOIN b ON b.key = a.x                     a: each row has one partner at most
 *     SELECT DISTINCT ... a LEFT JOIN b                a: how many it has does not show
 *     a LEFT JOIN b ON b.y = a.x WHERE b.y IS NULL     an anti-join
 */
#ifndef CAIRN_PLANNER_OPT_JOIN_REMOVAL_H
#define CAIRN_PLANNER_OPT_JOIN_REMOVAL_H

#include "planner/opt/node/opt.h"

/* After mark_used, which is to be done anew if there were any. */
bool drop_unread_joins(struct planner *p);

#endif
