/* box_tree.h: a binary tree of bounding boxes, in which a join finds the shapes near a shape.
 *
 * The leaves are sorted along the grid's curve, and each inner node has the box around its two
 * children. A search needs no stack, so it can continue after any row. A built tree is only read,
 * and cores may share it.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_BOX_TREE_H
#define CAIRN_EXECUTOR_OP_JOIN_BOX_TREE_H

#include "types/index/grid.h"

enum { BOX_TREE_ROW_BYTES = 256 }; /* The most memory for each row while the tree is built. */

struct tree_box {
    float low[GRID_AXES_MAX], high[GRID_AXES_MAX];
};

struct box_tree {
    uint32_t row_count;
    uint32_t leaf_count; /* A power of two. */
    /* Node 1 is the root, and node n has the children 2n and 2n + 1. */
    struct tree_box *nodes;
    uint32_t *rows, *positions; /* The row at each position, and the position of each row. */
};

/* Returns a box that meets no other. */
struct tree_box box_tree_no_box(void);
/* Rounds a result of grid_widen. */
struct tree_box box_tree_round(const struct grid_box *box);
/* Builds the tree of one box for each row. It may yield, and fails if it is canceled. */
MUST_CHECK int box_tree_build(const struct grid_space *space, const struct tree_box *boxes,
                              uint32_t count, struct arena *arena, struct box_tree *out,
                              struct err *err);
/* Returns the next row whose box meets `box`, or KEY_NONE. `after` is KEY_NONE at the start. */
uint32_t box_tree_next(const struct box_tree *tree, const struct tree_box *box, uint32_t after);

#endif
