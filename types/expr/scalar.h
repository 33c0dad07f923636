/* scalar.h: an expression computed for one set of values at a time, again and again: that of a
 * routine's statement.
 *
 * A program spends most of one row's time on being ready for thousands. Here the tree is bound once
 * to the places where its inputs lie, each call to the places of its arguments, and a run is a walk
 * over it that calls the same kernels. Integers (word.h) and short numerics (decimal.h) are tried
 * without them. A node of a rare kind, and a deep tree, run as a program over one row: the answers
 * are the same.
 */
#ifndef CAIRN_TYPES_EXPR_SCALAR_H
#define CAIRN_TYPES_EXPR_SCALAR_H

#include "types/expr/expr.h"
#include "types/type/array_table.h"

struct expr_scalar;
struct word_code;

/* A parameter of the tree. */
struct expr_input {
    const struct datum *value; /* read at each run */
    struct array_table *table; /* of an array whose elements are asked there; NULL: none */
    bool is_read_whole;        /* set by create: its table must not be ahead at a run */
};

/* The tree has no columns. It, the host and what the inputs point to are borrowed until destroy. */
int expr_scalar_create(struct expr *e, struct expr_input *inputs, struct expr_host *host,
                       struct arena *arena, struct expr_scalar **out, struct err *err) MUST_CHECK;
void expr_scalar_destroy(struct expr_scalar *x);
/* All of it as word code, for who wants to try that first; NULL: it cannot be. */
const struct word_code *expr_scalar_word(const struct expr_scalar *x);
/* Where a run leaves its result. Long bytes lie in the run's arena, or are an input's or a
 * constant's. */
const struct datum *expr_scalar_result(const struct expr_scalar *x);
/* Not to be entered twice. */
int expr_scalar_run(struct task *task, struct expr_scalar *x, struct arena *arena,
                    struct err *err) MUST_CHECK;

/* If the tree adds text or an element behind parameter *param: the tree of what it adds. */
struct expr *expr_appended(struct expr *e, struct arena *arena, uint32_t *param);

#endif
