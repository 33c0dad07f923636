/* subquery_minmax.h: rewrites subqueries that compare all their rows with an outer value by an
 * inequality. The minimum or maximum of the rows decides the result for every outer value, and is
 * computed only once.
 *
 *     EXISTS (SELECT FROM t WHERE t.a < x)   becomes   (SELECT min(a) FROM t) < x IS TRUE
 *
 * x > ANY (SELECT a FROM t) and x > ALL (...) are rewritten in the same way, with additional tests
 * for an empty result and for NULLs.
 */
#ifndef CAIRN_PLANNER_OPT_SUBQUERY_MINMAX_H
#define CAIRN_PLANNER_OPT_SUBQUERY_MINMAX_H

#include "planner/opt/node/opt.h"

/* Returns the expression that replaces the subquery `link`. Returns NULL if the rewrite does not
 * apply, or if running the subquery for each of the `asked` outer rows is cheaper. */
struct expr *rewrite_subquery_minmax(struct planner *p, const struct sub_link *link, double asked);

#endif
