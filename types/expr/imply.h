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

/* Types that keep a text's bytes and compare them in a way of their own. */
static inline bool expr_compares_apart(uint32_t type)
{
    return type == TYPE_CITEXT || type == TYPE_BPCHAR;
}

/* Without casts that change neither the value nor what it equals. */
static inline const struct expr *expr_bare(const struct expr *e)
{
    while (e->op == EXPR_RELABEL &&
           (e->type == e->args[0]->type ||
            (!expr_compares_apart(e->type) && !expr_compares_apart(e->args[0]->type))))
        e = e->args[0];
    return e;
}

#endif
