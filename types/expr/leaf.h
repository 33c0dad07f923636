/* leaf.h: a compact form for an expression that is one constant or one parameter, which needs
 * neither the compiler nor the interpreter. Almost every cell of a multi-row VALUES list is such a
 * leaf.
 *
 * Invariant: a leaf has the same value as the program that expr_compile makes of its expression.
 */
#ifndef CAIRN_TYPES_EXPR_LEAF_H
#define CAIRN_TYPES_EXPR_LEAF_H

#include "types/expr/expr.h"

/* Appends the leaf for `e` to `out`, whose length must be a multiple of 8. Returns false and
 * appends nothing unless `e` is a parameter or a short constant. */
bool expr_leaf_write(const struct expr *e, struct buf *out);

/* Returns true if the `len` bytes at `leaf`, which are aligned to 8, begin with a whole leaf. */
bool expr_leaf_check(const void *leaf, size_t len);

/* Returns the value of a leaf that expr_leaf_check has accepted. The value's bytes belong to the
 * leaf, to `params` or to `arena`. As in a program, a parameter that is not given is null. */
struct datum expr_leaf_value(const void *leaf, const struct datum *params, uint32_t n_params,
                             struct arena *arena);

#endif
