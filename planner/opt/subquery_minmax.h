/* subquery_minmax.h: subqueries that compare all their rows with a value of the row that asks.
 * Their least or greatest decides for every such value, and is found once:
 *
 *     EXISTS (SELECT FROM t WHERE t.a < x)     (SELECT min(a) FROM t) < x IS TRUE
 *     x > ANY (SELECT a FROM t), x > ALL ...   likewise, and whether there is any row or any null
 */
#ifndef CAIRN_PLANNER_OPT_SUBQUERY_MINMAX_H
#define CAIRN_PLANNER_OPT_SUBQUERY_MINMAX_H

#include "planner/opt/node/opt.h"

/* What stands for the subquery; NULL: `asked` rows had better ask each for itself. */
struct expr *decide_by_extreme(struct planner *p, const struct sub_link *link, double asked);

#endif
