/* leaf.h: writes and reads programs that consist of one constant or one parameter, without the
 * compiler and the interpreter. A multi-row VALUES list has such a program for almost every cell.
 *
 * Invariant: expr_leaf_write produces the same bytes as expr_compile, so any node can run them.
 */
#ifndef CAIRN_TYPES_EXPR_LEAF_H
#define CAIRN_TYPES_EXPR_LEAF_H

#include "types/expr/expr.h"

/* Appends the program for `e` to `out`, whose length must be a multiple of 8. Returns false and
 * appends nothing unless `e` is a parameter or a short constant. */
bool expr_leaf_write(const struct expr *e, struct buf *out);

/* Returns true if expr_leaf_value can evaluate the program, given `n_params` parameter values. The
 * program need not be well formed. */
bool expr_leaf_check(const void *program, size_t len, uint32_t n_params);

/* Returns the value of a program that expr_leaf_check has accepted. The value's bytes belong to the
 * program, to `params` or to `arena`. */
struct datum expr_leaf_value(const void *program, const struct datum *params, struct arena *arena);

#endif
