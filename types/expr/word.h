/* word.h: arithmetic and logic over values that fit a machine word, as code of few steps.
 *
 * Loops in routines are mostly such: counters, comparisons, sums, elements of arrays. The code
 * reads its inputs where they lie and calls no kernel. It knows only the usual case: at a null, an
 * overflow or a division by zero it gives up, having changed nothing, and the caller computes the
 * expression in the general way, which has the answer or the error.
 */
#ifndef CAIRN_TYPES_EXPR_WORD_H
#define CAIRN_TYPES_EXPR_WORD_H

#include "types/expr/tree.h"

struct word_code;

/* Where a parameter's value lies at each run, or that of a LET; NULL: the node is neither. */
typedef const struct datum *word_place_fn(const void *ctx, const struct expr *e);

/* NULL: the tree is of another kind, or large. */
const struct word_code *word_compile(const struct expr *e, word_place_fn *place, const void *ctx,
                                     struct arena *arena);
/* False: it gave up. *out: an integer, a truth value, or the bits of a float8. */
bool word_run(const struct word_code *code, int64_t *out);

/* The narrower members of a little-endian word are its first bytes. */
static inline void word_put(int64_t word, uint8_t kind, struct datum *out)
{
    out->kind = kind;
    out->null = false;
    out->dec_scale = -1;
    out->u.i64 = word;
}

#endif
