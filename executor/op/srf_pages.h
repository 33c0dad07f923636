/* srf_pages.h: keeps the rows that a set-returning function delivers before it returns.
 *
 * A page is an array of rows, like the function's result (func_rows.h). Pages spill to a file.
 */
#ifndef CAIRN_EXECUTOR_OP_SRF_PAGES_H
#define CAIRN_EXECUTOR_OP_SRF_PAGES_H

#include "executor/exec_int.h"
#include "types/type/array.h"

struct srf_pages;

/* Acts as func_rows_open. *pages gets the rows that precede `rest`, or NULL if there are none. The
 * caller destroys them also after an error. */
int srf_pages_call(struct exec *x, uint32_t func, const struct datum *args, uint32_t count,
                   struct arena *arena, struct srf_pages **pages, struct array *rest,
                   struct err *err) MUST_CHECK;
/* Acts as func_rows_next. */
int srf_pages_next(struct srf_pages *pages, struct arena *arena, struct datum *out, bool *has_row,
                   struct err *err) MUST_CHECK;
/* Frees the pages, which may be NULL, and removes their file. */
void srf_pages_destroy(struct srf_pages *pages);

#endif
