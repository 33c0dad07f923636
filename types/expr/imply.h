/* imply.h: proves that one condition follows from others. A partial index can serve a query only if
 * the query's conditions imply the index predicate.
 *
 * The proof examines the structure of the expression trees and their constants, and evaluates
 * nothing. It is sound but not complete, so false means "not proved". It understands AND and OR,
 * equal trees, comparisons and IN lists of one expression with constants, boolean tests, and the
 * rule that a strict function is not true for a NULL argument.
 */
#ifndef CAIRN_TYPES_EXPR_IMPLY_H
#define CAIRN_TYPES_EXPR_IMPLY_H

#include "types/expr/tree.h"

/* Returns true if `claim` is provably true for every row that satisfies all `terms`. `claim` must
 * be immutable. */
bool expr_implies(struct expr *const *terms, uint32_t n_terms, const struct expr *claim);

/* Returns the expression without the outer casts that change neither its value nor how it compares.
 * Code that matches an expression against an index, a partition key, a sort order or another
 * condition must strip casts only with this function. */
static inline const struct expr *expr_bare(const struct expr *e)
{
    while (e->op == EXPR_RELABEL && type_compares_alike(e->type, e->args[0]->type))
        e = e->args[0];
    return e;
}

#endif
