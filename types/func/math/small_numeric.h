/* small_numeric.h: kernels for numerics that fit into 128 bits and may differ in scale by row.
 *
 * Quotients, converted floats and columns without a declared scale have such values. Each function
 * computes a whole call. It returns false if some row is too large, is not finite or has an error.
 * The output then still has its physical kind, and the caller uses arbitrary precision.
 */
#ifndef CAIRN_TYPES_FUNC_MATH_SMALL_NUMERIC_H
#define CAIRN_TYPES_FUNC_MATH_SMALL_NUMERIC_H

#include "types/func/func.h"
#include "types/type/numeric/numeric_vec.h"

enum small_rounding { SMALL_NEAREST, SMALL_TRUNCATE, SMALL_FLOOR, SMALL_CEILING };

bool small_numeric_arithmetic(struct func_call *call, enum numeric_vec_op op);
/* The result typmod of a division whose quotient is only compared with values of at most `scale`
 * fractional digits. The kernel may then return any value that compares in the same way. The
 * function is its own inverse. */
static inline int32_t small_numeric_compared_typmod(int32_t scale)
{
    return -2 - scale;
}
bool small_numeric_divide(struct func_call *call);
bool small_numeric_modulo(struct func_call *call);
/* Sets order[row] to -1, 0 or 1. */
bool small_numeric_compare(const struct func_call *call, int8_t *order);
/* Rounds to the scale in the second argument, or to an integer if there is none. */
bool small_numeric_round(struct func_call *call, enum small_rounding rounding);
bool small_numeric_to_integer(struct func_call *call, int64_t min, int64_t max);

/* Converts one value as numeric_of_f64 does. Returns false if it is too large or too small. */
bool small_numeric_of_float(double value, int32_t digits, struct bytes_view *out);

#endif
