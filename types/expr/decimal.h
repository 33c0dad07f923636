/* decimal.h: one numeric at a time, as long as all fits 38 digits.
 *
 * The kernels of numeric are made for vectors, and for any size. These give the same answers for
 * finite values in machine integers, or give up, having changed nothing: then the kernel has the
 * answer or the error.
 */
#ifndef CAIRN_TYPES_EXPR_DECIMAL_H
#define CAIRN_TYPES_EXPR_DECIMAL_H

#include "types/func/func.h"

/* Neither argument is null; a function of one is given it twice. False: it gave up. */
typedef bool decimal_fn(const struct datum *a, const struct datum *b, struct datum *out);

/* NULL: there is none for this function. */
decimal_fn *decimal_function(const struct func_info *f);
/* As a column of numeric(precision, scale) takes it. */
bool decimal_fit(const struct datum *a, int32_t typmod, struct datum *out);

#endif
