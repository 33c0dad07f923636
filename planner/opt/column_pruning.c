/* column_pruning.c: drops each column from the plan after its last use.
 *
 * During the plan search, every node outputs all columns that the statement reads anywhere. This
 * pass then walks the plan from the top down. It projects away the columns that no higher node
 * reads, at the places where many rows are stored or copied, which is below joins and sorts. A node
 * that renames its child's columns, or whose kind this file does not know, is assumed to read all
 * columns.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/opt.h"

enum { DEPTH_MAX = 200 };

/* A list of the relation columns that higher nodes read. A NULL list means all columns. */
struct wanted {
    const struct wanted *next;
    const struct expr *column;
};

struct narrower {
    struct planner *p;
    const struct wanted *wanted;
};

static const struct wanted nothing;

static bool is_wanted(const struct planner *p, const struct wanted *w, const struct expr *e)
{
    if (!w || e->op != EXPR_COLUMN || e->rel >= p->b->n_rels)
        return true;
    for (; w != &nothing; w = w->next)
        if (w->column->rel == e->rel && w->column->index == e->index)
            return true;
    return false;
}

static bool note_column(const struct expr *e, void *arg, bool *stop)
{
    struct narrower *w = arg;
    if (!is_wanted(w->p, w->wanted, e))
        w->wanted = arena_memdup(w->p->arena, &(struct wanted){w->wanted, e}, sizeof *w->wanted);
    return true;
}

static void want(struct narrower *w, struct expr *const *es, uint32_t n)
{
    for (uint32_t i = 0; es && w->wanted && i < n; i++)
        expr_walk(es[i], note_column, w);
}

static void want_order(struct narrower *w, const struct expr_order *keys, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        want(w, &keys[i].expr, 1);
}

/* Returns the child whose columns come first in the output of `n`. */
static const struct pnode *first_child(const struct pnode *n)
{
    return n->child[n->kind == PLAN_OP_HASH_JOIN && n->join_type >= PLAN_JOIN_RIGHT_SEMI];
}

static bool has_right_columns(const struct pnode *n)
{
    return n->child[1] && n->n_outs == n->child[0]->n_outs + n->child[1]->n_outs;
}

/* Returns whether the output of `n` starts with the columns of its children, under the same
 * expressions. */
static bool passes_columns(const struct pnode *n)
{
    const struct pnode *l = first_child(n), *r = n->child[1];
    switch (n->kind) {
    case PLAN_OP_FILTER:
    case PLAN_OP_SORT:
    case PLAN_OP_LIMIT:
    case PLAN_OP_LOOKUP_JOIN:
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
        return n->n_outs >= l->n_outs &&
               !memcmp(n->outs, l->outs, l->n_outs * sizeof(struct expr *)) &&
               (!has_right_columns(n) ||
                !memcmp(n->outs + l->n_outs, r->outs, r->n_outs * sizeof(struct expr *)));
    default:
        return false;
    }
}

static uint32_t keep_wanted(struct planner *p, const struct pnode *n, const struct wanted *wanted,
                            struct expr ***out)
{
    uint32_t kept = 0;
    *out = arena_array(p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++)
        if (is_wanted(p, wanted, n->outs[i]) || (!kept && i + 1 == n->n_outs))
            (*out)[kept++] = n->outs[i];
    return kept;
}

static const struct wanted *read_by(struct planner *p, const struct pnode *n,
                                    const struct wanted *above)
{
    struct narrower w = {p, &nothing};
    if (n->kind == PLAN_OP_PROJECT) {
        want(&w, n->defs, n->n_outs);
    } else if (n->kind == PLAN_OP_AGGREGATE) {
        want(&w, n->group, n->n_group);
        want(&w, n->calls, n->n_calls);
    } else {
        w.wanted = passes_columns(n) ? above : NULL;
        want(&w, n->terms, n->n_terms);
        want(&w, n->left_keys, n->n_keys);
        want(&w, n->right_keys, n->n_keys);
        want_order(&w, n->sort, n->n_sort);
    }
    want_order(&w, n->child[0]->order, n->child[0]->n_order);
    return w.wanted;
}

static void follow_children(struct planner *p, struct pnode *n, const struct pnode *before)
{
    const struct pnode *l = first_child(n);
    bool has_right = has_right_columns(before);
    uint32_t n_left = first_child(before)->n_outs;
    uint32_t n_rest = has_right ? n->child[1]->n_outs : before->n_outs - n_left;
    n->outs = arena_array(p->arena, struct expr *, l->n_outs + n_rest + 1);
    memcpy(n->outs, l->outs, l->n_outs * sizeof(struct expr *));
    memcpy(n->outs + l->n_outs, has_right ? n->child[1]->outs : before->outs + n_left,
           n_rest * sizeof(struct expr *));
    n->n_outs = l->n_outs + n_rest;
}

static bool copies_rows(const struct pnode *n)
{
    return n->kind == PLAN_OP_HASH_JOIN || n->kind == PLAN_OP_NESTED_JOIN ||
           n->kind == PLAN_OP_LOOKUP_JOIN || n->kind == PLAN_OP_SORT;
}

static struct pnode *narrow(struct planner *p, struct pnode *before, const struct wanted *above,
                            uint32_t depth);

/* Prunes a subquery cache. Both children start with the output columns, and the first one also has
 * the keys. */
static void narrow_cache(struct planner *p, struct pnode *n, const struct wanted *above,
                         uint32_t depth)
{
    struct narrower w = {p, above};
    struct expr **outs;
    want(&w, n->terms, n->n_terms);
    want(&w, n->left_keys, n->n_keys);
    want_order(&w, n->order, n->n_order);
    n->n_outs = keep_wanted(p, n, w.wanted, &outs);
    n->outs = outs;
    for (int i = 0; i < 2; i++)
        n->child[i] = node_project(p, narrow(p, n->child[i], w.wanted, depth + 1), outs, n->n_outs);
    n->child[0] = node_with(p, n->child[0], n->left_keys, n->n_keys);
    node_work(p, n);
}

static struct pnode *narrow(struct planner *p, struct pnode *before, const struct wanted *above,
                            uint32_t depth)
{
    if (!before->child[0] || depth == DEPTH_MAX)
        return before;
    struct pnode *n = arena_memdup(p->arena, before, sizeof *n);
    if (n->kind == PLAN_OP_KEPT && above && n->outs == n->child[1]->outs) {
        narrow_cache(p, n, above, depth);
        return n;
    }
    if (n->kind == PLAN_OP_PROJECT && n->defs == n->outs) {
        n->n_outs = keep_wanted(p, before, above, &n->outs);
        n->defs = n->outs;
    }
    const struct wanted *below = read_by(p, n, above);
    for (int i = 0; i < 2 && n->child[i]; i++) {
        struct expr **outs;
        n->child[i] = narrow(p, n->child[i], below, depth + 1);
        if (!below || !copies_rows(n) ||
            (n->child[i]->rows < OPTIMIZATION(column_pruning_rows) &&
             n->rows < OPTIMIZATION(column_pruning_rows)))
            continue;
        uint32_t kept = keep_wanted(p, n->child[i], below, &outs);
        n->child[i] = node_project(p, n->child[i], outs, kept);
    }
    if (below && passes_columns(before))
        follow_children(p, n, before);
    node_work(p, n);
    return n;
}

struct pnode *narrow_plan(struct planner *p, struct pnode *root)
{
    guided_search_record(p, root); /* Each plan and subplan comes here straight from the search. */
    return narrow(p, root, NULL, 0);
}
