/* array_assign.h: an array with one element set, as a[i] := x makes it. */
#ifndef CAIRN_TYPES_TYPE_ARRAY_ASSIGN_H
#define CAIRN_TYPES_TYPE_ARRAY_ASSIGN_H

#include "types/type/array.h"

/* A null or empty array begins at these subscripts; one of one dimension grows to reach them, with
 * nulls in between; beyond the bounds of any other they are 2202E. */
int array_assign(const struct datum *array, uint32_t elem, const int32_t *at, uint32_t n,
                 const struct datum *value, struct arena *arena, struct datum *out,
                 struct err *err) MUST_CHECK;

#endif
