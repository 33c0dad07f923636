/* array_assign.h: assignment to one array element, as in a[i] := x. */
#ifndef CAIRN_TYPES_TYPE_ARRAY_ASSIGN_H
#define CAIRN_TYPES_TYPE_ARRAY_ASSIGN_H

#include "types/type/array.h"

/* Stores in *out a copy of `array` with the element at subscripts `at` set to `value`. A NULL or
 * empty array becomes a one-element array at those subscripts. A one-dimensional array is extended
 * as needed and padded with NULLs. For other arrays, subscripts out of bounds fail with
 * array_subscript_error (2202E). */
int array_assign(const struct datum *array, uint32_t elem, const int32_t *at, uint32_t n,
                 const struct datum *value, struct arena *arena, struct datum *out,
                 struct err *err) MUST_CHECK;

#endif
