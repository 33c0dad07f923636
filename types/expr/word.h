/* word.h: a small bytecode interpreter for arithmetic and logic on values that fit in a machine
 * word.
 *
 * Loops in routines consist mostly of such expressions: counters, comparisons, sums and array
 * elements. The code reads its inputs in place and calls no kernels. It handles only the common
 * case. On a NULL, an overflow or a division by zero it gives up without side effects, and the
 * caller uses the general evaluator to get the result or the error.
 */
#ifndef CAIRN_TYPES_EXPR_WORD_H
#define CAIRN_TYPES_EXPR_WORD_H

#include "types/expr/tree.h"

struct word_code;

/* Returns the address from which each run reads the value of a parameter or LET variable, or NULL
 * if `e` is neither. */
typedef const struct datum *word_place_fn(const void *ctx, const struct expr *e);

/* Compiles `e` to word code. Returns NULL if the expression is unsupported or too large. */
const struct word_code *word_compile(const struct expr *e, word_place_fn *place, const void *ctx,
                                     struct arena *arena);
/* Runs the code and sets *out to an integer, a boolean or the bits of a float8. Returns false if
 * the caller must fall back to the general evaluator. */
bool word_run(const struct word_code *code, int64_t *out);

/* Stores a word in a non-NULL datum of the given kind. On a little-endian machine, writing the
 * 64-bit member also sets the narrower ones. */
static inline void word_put(int64_t word, uint8_t kind, struct datum *out)
{
    out->kind = kind;
    out->null = false;
    out->dec_scale = -1;
    out->u.i64 = word;
}

#endif
