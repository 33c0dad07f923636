/* shape_assign.h: assignment to a numbered part of a point, line, box or line segment. */
#ifndef CAIRN_TYPES_TYPE_SHAPE_ASSIGN_H
#define CAIRN_TYPES_TYPE_SHAPE_ASSIGN_H

#include "types/type/type.h"

/* Returns the type of the numbered parts of `type`, or 0 if it is not one of these shapes. */
uint32_t shape_assign_part_type(uint32_t type);
/* Replaces part `at` of *shape with `value`. As in PostgreSQL, nothing changes if either is null.
 * Fails with array_subscript_error (2202E) unless there is one subscript and it is in range. */
int shape_assign(uint32_t type, struct datum *shape, int64_t at, uint32_t n_subscripts,
                 const struct datum *value, struct arena *arena, struct err *err) MUST_CHECK;

#endif
