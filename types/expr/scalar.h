/* scalar.h: an expression computed for one set of values at a time, again and again: that of a
 * routine's statement.
 *
 * A program spends most of one row's time on being ready for thousands. Here each call is bound to
 * its arguments' places once, and a run is a walk over the tree that calls the same kernels. A tree
 * with other than calls, logic, CASE and COALESCE in it, or a deep one, runs as a program over one
 * row: the answers are the same.
 */
#ifndef CAIRN_TYPES_EXPR_SCALAR_H
#define CAIRN_TYPES_EXPR_SCALAR_H

#include "types/expr/expr.h"

struct expr_scalar;

/* The tree has no columns; its parameters are the inputs. Tree and host are borrowed until destroy.
 */
int expr_scalar_create(struct expr *e, uint32_t n_inputs, struct expr_host *host,
                       struct arena *arena, struct expr_scalar **out, struct err *err) MUST_CHECK;
void expr_scalar_destroy(struct expr_scalar *x);
/* The result lies in `arena`, or is an input or a constant. Not to be entered twice. */
int expr_scalar_run(struct task *task, struct expr_scalar *x, const struct datum *inputs,
                    struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;

#endif
