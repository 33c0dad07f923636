/* imply.h: does one condition follow from others? A partial index answers a query only where the
 * query's terms imply its predicate.
 *
 * A proof goes by the shape of the trees and by their constants; nothing is computed. It is sound,
 * not complete: false means "not proved". Known to it are AND and OR, equal trees, comparisons and
 * IN lists of one expression with constants, the ways to ask for a truth value, and that a strict
 * call is not true of a null.
 */
#ifndef CAIRN_TYPES_EXPR_IMPLY_H
#define CAIRN_TYPES_EXPR_IMPLY_H

#include "types/expr/tree.h"

/* Is `claim`, which is immutable, true of every row for which all terms are true? */
bool expr_implies(struct expr *const *terms, uint32_t n_terms, const struct expr *claim);

/* The expression without the casts that change neither its value nor how it compares. Whoever
 * matches an expression with an index, a partition key, a sort order or another condition looks
 * through casts with this function only. */
static inline const struct expr *expr_bare(const struct expr *e)
{
    while (e->op == EXPR_RELABEL && type_compares_alike(e->type, e->args[0]->type))
        e = e->args[0];
    return e;
}

#endif
