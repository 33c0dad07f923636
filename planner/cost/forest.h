/* forest.h: gradient-boosted regression trees: their form, their answer, their training.
 *
 * A tree sends a row left where its input is at most the threshold. Training bins each input by its
 * quantiles and grows a tree leaf by leaf, the best split first, on residuals that are clipped
 * (Huber), so that one disturbed measurement moves little.
 *
 * Invariants
 * 1. Residuals and their sums are integers: the same rows, in any order, give the same trees.
 * 2. A split's children come after it, so every walk ends.
 *
 * After Friedman, and LightGBM's histograms.
 */
#ifndef CAIRN_PLANNER_COST_FOREST_H
#define CAIRN_PLANNER_COST_FOREST_H

#include <stdint.h>

enum { FOREST_LEAVES_MAX = 16, FOREST_LEAF = 0x80 };

struct forest_split {
    float threshold;
    uint8_t input;
    uint8_t next[2]; /* a split's number, or FOREST_LEAF + a leaf's */
};

struct forest_tree {
    uint32_t n_splits; /* it has one leaf more */
    struct forest_split splits[FOREST_LEAVES_MAX - 1];
    float leaves[FOREST_LEAVES_MAX];
};

double forest_predict(const struct forest_tree *trees, uint32_t n_trees, const float *inputs);

struct forest_rows {
    uint32_t n_rows, n_inputs; /* at least one row, at most 255 inputs */
    const float *inputs;       /* row by row, finite */
    const float *targets;
};
/* The first tree is one leaf: the targets' median. About a second for 20,000 rows and 100 trees,
 * without giving way: for a worker thread. */
void forest_train(const struct forest_rows *rows, uint32_t n_trees, uint32_t n_leaves,
                  struct forest_tree *out);

#endif
