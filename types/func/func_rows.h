/* func_rows.h: set-returning functions that have a kernel.
 *
 * Their sets are no larger than a small multiple of their arguments, so the kernel gives all rows
 * at once, as an array; with several OUT parameters, one of records.
 */
#ifndef CAIRN_TYPES_FUNC_FUNC_ROWS_H
#define CAIRN_TYPES_FUNC_FUNC_ROWS_H

#include "types/func/func.h"
#include "types/type/array.h"

enum { FUNC_ROWS_VALUES_MAX = 6 }; /* of one row */

bool func_rows_is(uint32_t func);
/* No argument is null. The rows lie in the arena. */
int func_rows_open(struct array *rows, uint32_t func, const struct type_env *env,
                   struct expr_host *host, const struct datum *args, uint32_t n,
                   struct arena *arena, struct err *err) MUST_CHECK;
/* The next row's values, copied into the arena; false at the end. */
bool func_rows_next(struct array *rows, struct arena *arena, struct datum *out);

#endif
