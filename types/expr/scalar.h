/* scalar.h: repeated evaluation of an expression for one set of values at a time, as needed by
 * statements in routines.
 *
 * A vectorized program spends most of its time on batch overhead when it has only one row. This
 * module instead binds the tree once to the addresses of its inputs, and each call to the addresses
 * of its arguments. A run walks the tree and calls the same kernels. Fast paths for integers
 * (word.h) and small numerics (decimal.h) are tried before the kernels. Uncommon node types and
 * deep trees run as a one-row program, with identical results.
 */
#ifndef CAIRN_TYPES_EXPR_SCALAR_H
#define CAIRN_TYPES_EXPR_SCALAR_H

#include "types/expr/expr.h"
#include "types/type/array_table.h"

struct expr_scalar;
struct word_code;

/* A parameter of the expression. */
struct expr_input {
    const struct datum *value; /* The parameter's value, which is read on every run. */
    /* The lookup table for the elements of an array parameter, or NULL if it has none. */
    struct array_table *table;
    /* Set by expr_scalar_create if the expression reads the whole value. The caller must then flush
     * changes in `table` to the flat array before each run. */
    bool is_read_whole;
};

/* Binds expression `e`, which must not reference columns, for repeated evaluation. The expression,
 * the host and the values that the inputs point to must stay valid until expr_scalar_destroy. */
int expr_scalar_create(struct expr *e, struct expr_input *inputs, struct expr_host *host,
                       struct arena *arena, struct expr_scalar **out, struct err *err) MUST_CHECK;
void expr_scalar_destroy(struct expr_scalar *x);
/* Returns the whole expression compiled to word code (see word.h), which the caller can try first.
 * Returns NULL if the expression cannot be compiled that way. */
const struct word_code *expr_scalar_word(const struct expr_scalar *x);
/* Returns the datum in which each run stores its result. Out-of-line bytes are in the run's arena
 * or belong to an input or a constant. */
const struct datum *expr_scalar_result(const struct expr_scalar *x);
/* Evaluates the expression once, allocating from `arena`. The function is not reentrant for the
 * same `x`. */
int expr_scalar_run(struct task *task, struct expr_scalar *x, struct arena *arena,
                    struct err *err) MUST_CHECK;

/* If `e` appends text or an array element to a parameter, sets *param to the parameter's number and
 * returns the expression being appended. Otherwise returns NULL. */
struct expr *expr_appended(struct expr *e, struct arena *arena, uint32_t *param);

#endif
