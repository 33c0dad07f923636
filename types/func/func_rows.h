/* func_rows.h: set-returning functions that are implemented by a kernel.
 *
 * The result set of such a function is at most a small multiple of the size of its arguments, so
 * the kernel returns all rows at once as an array. If the function has several OUT parameters, the
 * array's elements are records.
 */
#ifndef CAIRN_TYPES_FUNC_FUNC_ROWS_H
#define CAIRN_TYPES_FUNC_FUNC_ROWS_H

#include "types/func/func.h"
#include "types/type/array.h"

enum { FUNC_ROWS_VALUES_MAX = 23 }; /* The maximum number of columns in a result row. */

/* Returns true if `func` is a set-returning function that has a kernel. */
bool func_rows_is(uint32_t func);
/* Returns whether the function has a set-returning kernel that is not strict. */
bool func_rows_takes_nulls(uint32_t func);
/* Calls the set-returning function `func` and opens `rows` on its result, which is allocated in
 * `arena`. No argument may be NULL. A kernel with FUNC_HOST may first pass rows to `pages`. */
int func_rows_open(struct array *rows, uint32_t func, const struct type_env *env,
                   struct expr_host *host, struct host_pages *pages, const struct datum *args,
                   uint32_t n, struct arena *arena, struct err *err) MUST_CHECK;
/* Stores the column values of the next row in `out`, copying them into `arena`. Returns false when
 * there are no more rows. */
bool func_rows_next(struct array *rows, struct arena *arena, struct datum *out);

#endif
