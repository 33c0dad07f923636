/* forest.c: evaluation and histogram-based training of regression trees. */
#include "planner/cost/forest.h"

#include <math.h>
#include <string.h>

#include "base/arena.h"
#include "base/sort.h"

enum {
    BINS = 64,
    ONE = 4096,     /* The fixed-point representation of a residual of 1.0. */
    CLIP = ONE / 2, /* Larger residuals are clipped to this magnitude. */
    LEAF_ROWS_LEAST = 12,
    /* Regularization: a leaf's sum of residuals is divided by its row count plus this number. */
    DAMPING_ROWS = 4,
    STEPS = 7, /* The inverse learning rate: each tree corrects 1 / STEPS of the residual. */
};

double forest_predict(const struct forest_tree *trees, uint32_t n_trees, const float *inputs)
{
    double sum = 0;
    for (const struct forest_tree *t = trees; t < trees + n_trees; t++) {
        uint8_t at = t->n_splits ? 0 : FOREST_LEAF;
        while (at < FOREST_LEAF)
            at = t->splits[at].next[inputs[t->splits[at].input] > t->splits[at].threshold];
        sum += (double)t->leaves[at - FOREST_LEAF];
    }
    return sum;
}

/* ---- training ---- */

struct bin {
    int64_t sum, rows;
};

struct leaf {
    uint32_t first, end; /* The leaf's rows, as a range of positions in trainer.order. */
    struct bin all;
    struct bin *bins; /* The histogram of residuals, indexed by input and then by bin. */
    uint8_t *link; /* The parent split's reference to this leaf, or NULL if the leaf is the root. */
    double gain;   /* The gain of the leaf's best split, or 0 if it cannot be split. */
    uint32_t input, bin;
};

struct trainer {
    struct arena arena;
    uint32_t n_rows, n_inputs;
    uint8_t *binned; /* The bin number of each input value, in row-major order. */
    float *edges;    /* The greatest value in each bin, indexed by input and then by bin. */
    int32_t *residuals;
    uint32_t *order;
    struct leaf leaves[FOREST_LEAVES_MAX];
};

static int compare_floats(const void *a, const void *b, void *ctx)
{
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

/* Computes the bin edges of one input and assigns each row to a bin. Most inputs are zero in most
 * rows, so the quantiles are taken over the values above the minimum. */
static void bin_input(struct trainer *t, const float *inputs, uint32_t input, float *sorted)
{
    float *edges = t->edges + (size_t)input * BINS;
    uint32_t least = 0;
    for (size_t r = 0; r < t->n_rows; r++)
        sorted[r] = inputs[r * t->n_inputs + input];
    sort_stable(sorted, t->n_rows, sizeof *sorted, compare_floats, NULL, NULL);
    while (least + 1 < t->n_rows && sorted[least + 1] == sorted[0])
        least++;
    for (uint64_t b = 0; b < BINS; b++)
        edges[b] = sorted[least + b * (t->n_rows - 1 - least) / (BINS - 1)];
    for (size_t r = 0; r < t->n_rows; r++) {
        uint32_t bin = 0;
        for (uint32_t step = BINS / 2; step; step /= 2)
            bin += inputs[r * t->n_inputs + input] > edges[bin + step - 1] ? step : 0;
        t->binned[r * t->n_inputs + input] = (uint8_t)bin;
    }
}

static void count_leaf(const struct trainer *t, struct leaf *leaf)
{
    memset(leaf->bins, 0, sizeof *leaf->bins * t->n_inputs * BINS);
    leaf->all = (struct bin){0};
    for (uint32_t i = leaf->first; i < leaf->end; i++) {
        const uint8_t *row = t->binned + (size_t)t->order[i] * t->n_inputs;
        int32_t r = t->residuals[t->order[i]];
        r = r > CLIP ? CLIP : r < -CLIP ? -CLIP : r;
        leaf->all.sum += r;
        leaf->all.rows++;
        for (uint32_t k = 0; k < t->n_inputs; k++) {
            leaf->bins[k * BINS + row[k]].sum += r;
            leaf->bins[k * BINS + row[k]].rows++;
        }
    }
}

static double worth(int64_t sum, int64_t rows)
{
    return (double)sum * (double)sum / (double)(rows + DAMPING_ROWS);
}

static void find_split(const struct trainer *t, struct leaf *leaf)
{
    double whole = worth(leaf->all.sum, leaf->all.rows);
    leaf->gain = 0;
    for (uint32_t k = 0; k < t->n_inputs; k++) {
        struct bin left = {0};
        for (uint32_t b = 0; b < BINS; b++) {
            left.sum += leaf->bins[k * BINS + b].sum;
            left.rows += leaf->bins[k * BINS + b].rows;
            int64_t right_rows = leaf->all.rows - left.rows;
            if (right_rows < LEAF_ROWS_LEAST)
                break;
            if (left.rows < LEAF_ROWS_LEAST)
                continue;
            double gain =
                worth(left.sum, left.rows) + worth(leaf->all.sum - left.sum, right_rows) - whole;
            if (gain <= leaf->gain)
                continue;
            leaf->gain = gain;
            leaf->input = k;
            leaf->bin = b;
        }
    }
}

/* Partitions the rows of `leaf` by its best split. The smaller part becomes `other` and gets a new
 * histogram, which is subtracted from that of `leaf`. Returns true if `leaf` keeps the right-hand
 * part. */
static bool divide(struct trainer *t, struct leaf *leaf, struct leaf *other)
{
    uint32_t middle = leaf->first;
    for (uint32_t i = leaf->first; i < leaf->end; i++) {
        uint32_t row = t->order[i];
        if (t->binned[(size_t)row * t->n_inputs + leaf->input] > leaf->bin)
            continue;
        t->order[i] = t->order[middle];
        t->order[middle++] = row;
    }
    bool keeps_right = middle - leaf->first < leaf->end - middle;
    other->first = keeps_right ? leaf->first : middle;
    other->end = keeps_right ? middle : leaf->end;
    *(keeps_right ? &leaf->first : &leaf->end) = middle;
    count_leaf(t, other);
    for (uint32_t i = 0; i < t->n_inputs * BINS; i++) {
        leaf->bins[i].sum -= other->bins[i].sum;
        leaf->bins[i].rows -= other->bins[i].rows;
    }
    leaf->all.sum -= other->all.sum;
    leaf->all.rows -= other->all.rows;
    return keeps_right;
}

static void split_leaf(struct trainer *t, uint32_t at, struct forest_tree *tree)
{
    struct leaf *leaf = &t->leaves[at], *other = &t->leaves[tree->n_splits + 1];
    struct forest_split *split = &tree->splits[tree->n_splits];
    split->input = (uint8_t)leaf->input;
    split->threshold = t->edges[leaf->input * BINS + leaf->bin];
    if (leaf->link)
        *leaf->link = (uint8_t)tree->n_splits;
    bool keeps_right = divide(t, leaf, other);
    leaf->link = &split->next[keeps_right];
    other->link = &split->next[!keeps_right];
    *leaf->link = (uint8_t)(FOREST_LEAF + at);
    *other->link = (uint8_t)(FOREST_LEAF + ++tree->n_splits);
    find_split(t, leaf);
    find_split(t, other);
}

static void grow_tree(struct trainer *t, uint32_t n_leaves, struct forest_tree *tree)
{
    *t->leaves = (struct leaf){.end = t->n_rows, .bins = t->leaves->bins};
    count_leaf(t, t->leaves);
    find_split(t, t->leaves);
    while (tree->n_splits + 1 < n_leaves) {
        uint32_t best = 0;
        for (uint32_t i = 1; i <= tree->n_splits; i++)
            best = t->leaves[i].gain > t->leaves[best].gain ? i : best;
        if (t->leaves[best].gain <= 0)
            break;
        split_leaf(t, best, tree);
    }
    for (uint32_t i = 0; i <= tree->n_splits; i++) {
        const struct leaf *leaf = &t->leaves[i];
        int32_t value = (int32_t)(leaf->all.sum / ((leaf->all.rows + DAMPING_ROWS) * STEPS));
        tree->leaves[i] = (float)value / ONE;
        for (uint32_t k = leaf->first; k < leaf->end; k++)
            t->residuals[t->order[k]] -= value;
    }
}

void forest_train(const struct forest_rows *rows, uint32_t n_trees, uint32_t n_leaves,
                  struct forest_tree *out)
{
    struct trainer t = {.n_rows = rows->n_rows, .n_inputs = rows->n_inputs};
    size_t n = rows->n_rows, n_bins = (size_t)t.n_inputs * BINS;
    arena_init(&t.arena, NULL);
    t.binned = arena_array(&t.arena, uint8_t, n * t.n_inputs);
    t.edges = arena_array(&t.arena, float, n_bins);
    t.residuals = arena_array(&t.arena, int32_t, n);
    t.order = arena_array(&t.arena, uint32_t, n);
    for (uint32_t i = 0; i < FOREST_LEAVES_MAX; i++)
        t.leaves[i].bins = arena_array(&t.arena, struct bin, n_bins);
    float *sorted = arena_memdup(&t.arena, rows->targets, n * sizeof *sorted);
    sort_stable(sorted, n, sizeof *sorted, compare_floats, NULL, NULL);
    int32_t median = (int32_t)lrintf(sorted[n / 2] * ONE);
    for (uint32_t r = 0; r < n; r++) {
        t.residuals[r] = (int32_t)lrintf(rows->targets[r] * ONE) - median;
        t.order[r] = r;
    }
    for (uint32_t k = 0; k < t.n_inputs; k++)
        bin_input(&t, rows->inputs, k, sorted);
    memset(out, 0, n_trees * sizeof *out);
    for (uint32_t i = 0; i < n_trees; i++) {
        if (i == 0)
            out->leaves[0] = (float)median / ONE;
        else
            grow_tree(&t, n_leaves, &out[i]);
    }
    arena_done(&t.arena);
}
