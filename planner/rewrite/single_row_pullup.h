/* single_row_pullup.h: substitutes the values of a single-row relation into conditions, so that an
 * index can use them.
 *
 *     FROM doc, to_tsquery($1) q WHERE words @@ q
 *
 * A lookup join works only with equalities. If a column of a single-row relation is the operand of
 * an operator such as @@, the column is replaced by the expression that defines it. The relation
 * stays in FROM for any other references.
 */
#ifndef CAIRN_PLANNER_REWRITE_SINGLE_ROW_PULLUP_H
#define CAIRN_PLANNER_REWRITE_SINGLE_ROW_PULLUP_H

#include "planner/opt/node/opt.h"

/* Applies the substitution to the WHERE clause and inner join conditions of `q`, and to a vector
 * distance that it is ordered by. Call it after subqueries have been pulled up. Returns 0 or an
 * error code. */
int pull_up_single_row_values(struct planner *p, struct query *q, struct err *err) MUST_CHECK;

#endif
