/* apply_function.h: a lateral join with a set-returning function, such as `t, unnest(t.tags)`.
 *
 * Such a function mostly returns a few rows for each outer row, and a batch for each run would cost
 * far more than those rows. The rows of many runs are therefore collected in one batch. Filters and
 * projections above the function then run once for that batch, so they must not read outer values.
 * Nothing here has side effects, and an error is raised only after the rows before it.
 */
#ifndef CAIRN_EXECUTOR_OP_APPLY_FUNCTION_H
#define CAIRN_EXECUTOR_OP_APPLY_FUNCTION_H

#include "executor/exec_int.h"

struct apply_function;

/* Sets *out to NULL if the APPLY operator `join` does not have this form. */
MUST_CHECK int apply_function_open(struct op *join, struct program *condition,
                                   struct apply_function **out, struct err *err);
/* Forgets a run that has rows left. Does nothing for NULL. */
void apply_function_rewind(struct apply_function *f);
/* Returns whether a live row of the flat batch `left` is short enough to copy for each pair. */
bool apply_function_takes(const struct batch *left, uint32_t at);
/* Returns the next pairs for the live rows from *at on, and moves *at past the finished rows. The
 * batch may be empty. An error is left in the join by op_fail_later. */
struct batch *apply_function_next(struct apply_function *f, const struct batch *left, uint32_t *at,
                                  uint32_t rows_max);

#endif
