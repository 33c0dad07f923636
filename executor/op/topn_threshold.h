/* topn_threshold.h: which rows a top-N sort need not look at, by its first key alone.
 *
 * Each value has a rank of 64 bits that never contradicts the order. A heap holds the N lowest
 * ranks so far; a row above them all has N rows before it. Nothing of it is decoded but that key.
 */
#ifndef CAIRN_EXECUTOR_OP_TOPN_THRESHOLD_H
#define CAIRN_EXECUTOR_OP_TOPN_THRESHOLD_H

#include "base/column.h"
#include "planner/plan/plan_op.h"

struct sort_bar {
    const struct plan_sort_key *key;
    uint64_t *heap; /* the highest first; NULL: it bars nothing */
    uint32_t n, keep;
    uint8_t kind; /* the form of the values that it has ranked: those of others all pass */
    int16_t dec_scale;
};

/* keep: rows that can matter; 0 = all. */
void sort_bar_init(struct sort_bar *bar, const struct plan_sort_key *key, uint64_t keep,
                   struct arena *arena);
/* Leaves in b's selection the rows that may be among the first. */
void sort_bar_apply(struct sort_bar *bar, struct batch *b);

#endif
