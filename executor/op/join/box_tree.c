/* box_tree.c: builds and searches the tree of a join by bounding boxes. */
#include "executor/op/join/box_tree.h"

#include <math.h>

#include "base/runtime/compute.h"
#include "base/sort.h"
#include "executor/rows/key_table.h"

struct leaf {
    struct grid_cell center;
    uint32_t row;
};

struct tree_box box_tree_no_box(void)
{
    return (struct tree_box){{NAN, NAN, NAN}, {NAN, NAN, NAN}};
}

struct tree_box box_tree_round(const struct grid_box *box)
{
    return (struct tree_box){{(float)box->low[0], (float)box->low[1], (float)box->low[2]},
                             {(float)box->high[0], (float)box->high[1], (float)box->high[2]}};
}

static int compare_leaves(const void *a, const void *b, void *ctx)
{
    return grid_compare_cells(&((const struct leaf *)a)->center, &((const struct leaf *)b)->center);
}

static void sort_rows(const struct grid_space *space, const struct tree_box *boxes,
                      struct box_tree *tree, struct mem_account *account)
{
    struct arena scratch;
    arena_init(&scratch, account);
    struct leaf *leaves = arena_alloc(&scratch, tree->row_count * sizeof *leaves);
    for (uint32_t row = 0; row < tree->row_count; row++) {
        struct grid_box box = {0};
        for (uint32_t i = 0; i < GRID_AXES_MAX && !isnan(boxes[row].low[0]); i++) {
            box.low[i] = (double)boxes[row].low[i];
            box.high[i] = (double)boxes[row].high[i];
        }
        leaves[row] = (struct leaf){grid_center(space, &box), row};
        compute_tick(row % 4 == 0);
    }
    sort_stable(leaves, tree->row_count, sizeof *leaves, compare_leaves, NULL, compute_over);
    for (uint32_t position = 0; position < tree->row_count; position++) {
        tree->rows[position] = leaves[position].row;
        tree->positions[leaves[position].row] = position;
    }
    arena_done(&scratch);
}

int box_tree_build(const struct grid_space *space, const struct tree_box *boxes, uint32_t count,
                   struct arena *arena, struct box_tree *out, struct err *err)
{
    struct box_tree tree = {.row_count = count, .leaf_count = 1};
    while (tree.leaf_count < count)
        tree.leaf_count *= 2;
    tree.nodes = arena_alloc(arena, 2 * sizeof *tree.nodes * tree.leaf_count);
    tree.rows = arena_alloc(arena, count * sizeof *tree.rows);
    tree.positions = arena_alloc(arena, count * sizeof *tree.positions);
    sort_rows(space, boxes, &tree, arena->account);
    for (size_t node = 2 * (size_t)tree.leaf_count - 1; node; node--) {
        struct tree_box *box = &tree.nodes[node];
        compute_tick(node % 4 == 0);
        if (node >= tree.leaf_count) {
            size_t position = node - tree.leaf_count;
            *box = position < count ? boxes[tree.rows[position]] : box_tree_no_box();
            continue;
        }
        const struct tree_box *children = &tree.nodes[2 * node];
        for (uint32_t i = 0; i < GRID_AXES_MAX; i++) { /* These functions ignore a NaN. */
            box->low[i] = fminf(children[0].low[i], children[1].low[i]);
            box->high[i] = fmaxf(children[0].high[i], children[1].high[i]);
        }
    }
    if (compute_check(0, err))
        return err->code;
    *out = tree;
    return 0;
}

static inline bool meet(const struct tree_box *a, const struct tree_box *b)
{
    unsigned apart = 0;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
        apart |= (unsigned)!(a->low[i] <= b->high[i]) | (unsigned)!(b->low[i] <= a->high[i]);
    return !apart;
}

/* Returns the root of the next subtree to the right, or 1 if there is none. */
static inline size_t skip_subtree(size_t node)
{
    return (node + 1) >> __builtin_ctzll(node + 1);
}

uint32_t box_tree_next(const struct box_tree *tree, const struct tree_box *box, uint32_t after)
{
    size_t node = 1;
    if (after != KEY_NONE &&
        (node = skip_subtree((size_t)tree->leaf_count + tree->positions[after])) == 1)
        return KEY_NONE;
    do {
        bool meets = meet(&tree->nodes[node], box);
        if (meets && node >= tree->leaf_count)
            return tree->rows[node - tree->leaf_count];
        node = meets ? 2 * node : skip_subtree(node);
    } while (node != 1);
    return KEY_NONE;
}
