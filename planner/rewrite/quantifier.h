/* quantifier.h: turns a correlated ANY, ALL or NOT IN in WHERE into EXISTS or NOT EXISTS.
 *
 *     x < ANY (SELECT y ... WHERE k = outer.k)    EXISTS (... AND x < y)
 *     x < ALL (SELECT y ... WHERE k = outer.k)    NOT EXISTS (... AND (x < y) IS NOT TRUE)
 *     x NOT IN (SELECT y ... WHERE k = outer.k)   NOT EXISTS (... AND (x = y) IS NOT FALSE)
 *
 * WHERE treats null like false, so both forms keep the same rows. The second can become a semi-join
 * or an anti-join on the equality. A subquery without such an equality would become a nested loop,
 * so it is left to hash sets and to ../opt/subquery_minmax.h.
 */
#ifndef CAIRN_PLANNER_REWRITE_QUANTIFIER_H
#define CAIRN_PLANNER_REWRITE_QUANTIFIER_H

#include "planner/opt/node/opt.h"

/* Replaces *term, a conjunct in the WHERE of a query without row locks, if it has one of these
 * forms and nothing in it can fail. It rewrites the subquery in either case. */
MUST_CHECK int rewrite_quantifier(struct planner *p, struct expr **term, struct err *err);

#endif
