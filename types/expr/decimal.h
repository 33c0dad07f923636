/* decimal.h: a fast path for operations on single numeric values of up to 38 digits.
 *
 * The numeric kernels are designed for vectors and arbitrary precision. These functions compute the
 * same results for finite values using machine integers. When they cannot, they return false
 * without changing anything, and the caller runs the kernel to get the result or the error.
 */
#ifndef CAIRN_TYPES_EXPR_DECIMAL_H
#define CAIRN_TYPES_EXPR_DECIMAL_H

#include "types/func/func.h"

/* A fast-path numeric function. Neither argument may be NULL, and a unary function receives its
 * argument twice. Returns false if the caller must fall back to the kernel. */
typedef bool decimal_fn(const struct datum *a, const struct datum *b, struct datum *out);

/* Returns the fast-path implementation of function `f`, or NULL if it has none. */
decimal_fn *decimal_function(const struct func_info *f);
/* Rounds `a` to the numeric(precision, scale) type given by `typmod`. Returns false if the caller
 * must fall back to the general coercion. */
bool decimal_fit(const struct datum *a, int32_t typmod, struct datum *out);

#endif
