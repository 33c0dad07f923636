/* forest.h: the representation, evaluation and training of gradient-boosted regression trees.
 *
 * A split sends a row to the left if its input is at most the threshold. Training divides each
 * input into bins by its quantiles, and grows a tree leaf by leaf, always taking the best split
 * first. Residuals are clipped (Huber loss), so that one noisy measurement has little effect.
 *
 * Invariants:
 * 1. Residuals and their sums are integers, so the same rows give the same trees in any order.
 * 2. The children of a split have higher numbers than the split, so every traversal terminates.
 *
 * The method follows Friedman's gradient boosting, with the histograms of LightGBM.
 */
#ifndef CAIRN_PLANNER_COST_FOREST_H
#define CAIRN_PLANNER_COST_FOREST_H

#include <stdint.h>

enum { FOREST_LEAVES_MAX = 16, FOREST_LEAF = 0x80 };

struct forest_split {
    float threshold;
    uint8_t input;
    /* The left and right child. Each is the number of a split, or FOREST_LEAF plus the number of a
     * leaf. */
    uint8_t next[2];
};

struct forest_tree {
    uint32_t n_splits; /* The tree has n_splits + 1 leaves. */
    struct forest_split splits[FOREST_LEAVES_MAX - 1];
    float leaves[FOREST_LEAVES_MAX];
};

/* Returns the sum of the trees' predictions for one row of inputs. */
double forest_predict(const struct forest_tree *trees, uint32_t n_trees, const float *inputs);

struct forest_rows {
    uint32_t n_rows, n_inputs; /* There must be at least one row and at most 255 inputs. */
    const float *inputs;       /* The input values in row-major order. All must be finite. */
    const float *targets;
};
/* Trains `n_trees` trees of at most `n_leaves` leaves each. The first tree is a single leaf with
 * the median of the targets. Training takes about a second for 20,000 rows and 100 trees and never
 * yields, so call it on a worker thread. */
void forest_train(const struct forest_rows *rows, uint32_t n_trees, uint32_t n_leaves,
                  struct forest_tree *out);

#endif
