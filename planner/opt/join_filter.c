/* join_filter.c: estimates how much the key filter of a hash join (executor/key_filter.h) reduces
 * the probe side.
 *
 * The scan that produces a join key drops rows without a match before it decodes them, so every
 * operator between that scan and the join sees fewer rows. Those operators are copied and costed
 * again. The originals stay unchanged because the join search uses them in other plans.
 */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/join_int.h"
#include "planner/opt/node/cost_inputs.h"
#include "planner/opt/node/learned_rows.h"

enum { DEPTH_MAX = 12 };

/* A scan stops using a key filter that passes more than this fraction of its rows. */
#define SHARE_MAX 0.75

static int trace_join(const struct pnode *n, int32_t *column)
{
    int32_t n_left = (int32_t)n->child[0]->n_outs;
    if (n->join_type == PLAN_JOIN_RIGHT_SEMI || n->join_type == PLAN_JOIN_RIGHT_ANTI)
        return 1;
    if (n->join_type == PLAN_JOIN_FULL || n->join_type == PLAN_JOIN_SINGLE)
        return -1;
    if (*column < n_left)
        return 0;
    *column -= n_left;
    return n->join_type == PLAN_JOIN_INNER && n->child[1] ? 1 : -1;
}

/* Returns which child of `n` supplies output column *column unchanged, and updates *column to its
 * position in that child. Returns -1 if there is none. This mirrors the executor's
 * key_filter_target. */
static int trace_column(const struct pnode *n, int32_t *column)
{
    switch (n->kind) {
    case PLAN_OP_FILTER:
    case PLAN_OP_APPEND: /* The second child supplies the column too. */
        return 0;
    case PLAN_OP_PROJECT:
        *column = node_find(n->child[0], n->defs[*column]);
        return *column < 0 ? -1 : 0;
    case PLAN_OP_AGGREGATE:
        if (n->n_sets || (uint32_t)*column >= n->n_group)
            return -1;
        *column = node_find(n->child[0], n->group[*column]);
        return *column < 0 ? -1 : 0;
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_LOOKUP_JOIN:
        return trace_join(n, column);
    default:
        return -1;
    }
}

static bool reaches_scan(const struct pnode *n, int32_t column)
{
    for (uint32_t depth = 0; n->kind != PLAN_OP_SCAN; depth++) {
        int child = column < 0 || depth == DEPTH_MAX ? -1 : trace_column(n, &column);
        if (child < 0)
            return false;
        n = n->child[child];
    }
    return column >= 0 && n->scanned >= OPTIMIZATION(join_filter_estimate_rows) && !n->lock;
}

static struct pnode *reduce_row_estimates(struct planner *p, const struct pnode *before,
                                          int32_t column, double share)
{
    struct pnode *n = arena_memdup(p->arena, before, sizeof *n);
    if (n->kind == PLAN_OP_APPEND && reaches_scan(n->child[1], column))
        n->child[1] = reduce_row_estimates(p, n->child[1], column, share);
    if (n->kind != PLAN_OP_SCAN) {
        int child = trace_column(n, &column);
        n->child[child] = reduce_row_estimates(p, n->child[child], column, share);
        n->scanned *= share;
    } else {
        n->sifted = 1 - (1 - n->sifted) * share;
    }
    n->rows = fmax(n->rows * share, 1);
    node_price(p, n);
    return n;
}

struct pnode *filter_by_keys(struct planner *p, struct pnode *probe, const struct join_size *size,
                             double rows_joined)
{
    double least = SHARE_MAX;
    int32_t best = -1;
    for (uint32_t k = 0; k < size->n_keys && rows_joined < SHARE_MAX * probe->rows; k++) {
        int32_t column = node_find(probe, size->left_keys[k]);
        if (!is_integer_key(size->left_keys[k]) || !reaches_scan(probe, column))
            continue;
        struct join_size one = {.left = size->left,
                                .right = size->right,
                                .left_keys = size->left_keys + k,
                                .right_keys = size->right_keys + k,
                                .n_keys = 1};
        double share = fmax(join_rows(p, &one, PLAN_JOIN_SEMI), rows_joined) / probe->rows;
        /* A learned size of the join also tells how many rows pass the filter on its only key. */
        if (size->n_keys == 1 && !size->n_terms && learned_state(p) &&
            learned_state(p)->is_corrected)
            share = rows_joined / probe->rows;
        if (share < least) {
            least = share;
            best = column;
        }
    }
    return best < 0 ? probe : reduce_row_estimates(p, probe, best, least);
}
