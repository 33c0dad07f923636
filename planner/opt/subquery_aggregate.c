/* subquery_aggregate.c: moves an aggregation into both plans of a subquery's cache. */
#include "planner/opt/subquery_aggregate.h"

#include "base/config/optimization.h"
#include "planner/opt/node/cache_node.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/join_side.h"
#include "planner/opt/node/speculation.h"
#include "types/func/builtin_version.h"
#include "types/func/func_oid.h"

/* Grouping must be expected to merge this many rows for each key, and to read this many in all. */
#define KEY_ROWS_MIN 3.0
#define ROWS_MIN 5000.0

enum { PROJECTIONS_MAX = 8 };

/* Returns whether the expressions can be computed once for all outer rows. */
static bool may_share(struct expr *const *exprs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (expr_traits(exprs[i]) & (EXPR_HAS_OUTER | JOIN_SIDE_OBSERVABLE))
            return false;
    return true;
}

/* Returns the cache below the projections of `n`, or NULL if it needs more than a key. */
static const struct pnode *find_cache(const struct pnode *n)
{
    for (uint32_t depth = 0; n->kind == PLAN_OP_PROJECT; n = n->child[0])
        if (++depth > PROJECTIONS_MAX || n->defs != n->outs || !may_share(n->outs, n->n_outs))
            return NULL;
    if (n->kind != PLAN_OP_KEPT || n->n_terms || !may_share(n->left_keys, n->n_keys))
        return NULL;

    for (uint32_t i = 0; i < n->n_keys; i++)
        if (!has_ordinary_equality(n->left_keys[i]))
            return NULL;
    return n;
}

/* The order of the rows must not matter, and each call but a count must be NULL for no rows. */
static bool has_plain_calls(const struct pnode *whole)
{
    for (uint32_t i = 0; i < whole->n_calls; i++)
        if (classify_aggregate(whole->calls[i]) == PLAIN_NONE)
            return false;
    return whole->n_calls && whole->n_outs == whole->n_calls &&
           may_share(whole->calls, whole->n_calls);
}

/* Adds the columns that the projections from `n` down to the cache compute to `rows`. */
static struct pnode *copy_projections(struct planner *p, const struct pnode *n, struct pnode *rows)
{
    if (n->kind != PLAN_OP_PROJECT)
        return rows;
    return node_with(p, copy_projections(p, n->child[0], rows), n->outs, n->n_outs);
}

/* Returns an aggregation of `rows` with the calls of `whole`, and with no keys or outputs yet. */
static struct pnode *copy_aggregate(struct planner *p, const struct pnode *whole,
                                    struct pnode *rows)
{
    struct pnode *n =
        node_new(p, PLAN_OP_AGGREGATE, copy_projections(p, whole->child[0], rows), NULL);
    n->calls = whole->calls;
    n->n_calls = whole->n_calls;
    n->own_order = true;
    n->n_order = 0;
    return n;
}

/* Returns the cache of the results. Its columns are the keys, and then the outputs of `whole`. */
static struct pnode *cache_results(struct planner *p, const struct pnode *whole,
                                   const struct pnode *cache, double key_count)
{
    uint32_t count = cache->n_keys + whole->n_outs;
    struct expr **outs = arena_array(p->arena, struct expr *, count);
    struct expr **defs = arena_array(p->arena, struct expr *, count);
    for (uint32_t i = 0; i < count; i++) {
        bool is_key = i < cache->n_keys;
        outs[i] = is_key ? cache->left_keys[i] : whole->outs[i - cache->n_keys];
        /* The key of a single run is never read. */
        defs[i] = is_key ? expr_const_null(p->arena, outs[i]->type, outs[i]->typmod) : outs[i];
    }

    struct pnode *all = copy_aggregate(p, whole, cache->child[0]);
    all->group = cache->left_keys;
    all->n_group = cache->n_keys;
    all->rows = key_count;
    node_outs(p, all, outs, count);
    node_price(p, all);

    struct pnode *result = copy_aggregate(p, whole, cache->child[1]);
    result->rows = 1;
    node_outs(p, result, whole->outs, whole->n_outs);
    node_price(p, result);
    struct pnode *one = node_new(p, PLAN_OP_PROJECT, result, NULL);
    node_outs(p, one, outs, count);
    one->defs = defs;
    node_price(p, one);

    return cache_node_new(p, all, one, cache->left_keys, cache->right_keys, cache->n_keys);
}

/* Returns the one row of `results`, or what `whole` returns for no rows. */
static struct pnode *complete_results(struct planner *p, const struct pnode *whole,
                                      struct pnode *results)
{
    struct expr **calls = arena_array(p->arena, struct expr *, whole->n_calls);
    struct expr **defs = arena_array(p->arena, struct expr *, whole->n_calls);
    for (uint32_t i = 0; i < whole->n_calls; i++) {
        struct expr *result = whole->outs[i];
        calls[i] = make_plain_aggregate(p->arena, FN_ANY_VALUE, result->type, result, NULL);
        calls[i]->typmod = result->typmod;
        bool is_count = classify_aggregate(whole->calls[i]) == PLAIN_COUNT;
        defs[i] = is_count ? expr_int8_or(p->arena, calls[i], 0) : calls[i];
    }

    struct pnode *row = node_new(p, PLAN_OP_AGGREGATE, results, NULL);
    row->calls = calls;
    row->n_calls = whole->n_calls;
    row->own_order = true;
    node_outs(p, row, calls, whole->n_calls);
    node_price(p, row);

    struct pnode *out = node_new(p, PLAN_OP_PROJECT, row, NULL);
    node_outs(p, out, whole->outs, whole->n_outs);
    out->defs = defs;
    node_price(p, out);
    return out;
}

struct pnode *subquery_aggregate_push_down(struct planner *p, struct pnode *whole)
{
    bool is_one_group = whole->kind == PLAN_OP_AGGREGATE && !whole->n_group && !whole->n_sets;
    const struct pnode *cache = is_one_group ? find_cache(whole->child[0]) : NULL;
    if (!cache || !has_plain_calls(whole) ||
        builtin_version(BUILTIN_FUNC, FN_ANY_VALUE) > p->opt->cluster_version)
        return whole;

    double rows = cache->child[0]->rows;
    double key_count = estimate_groups(p, cache->left_keys, cache->n_keys, rows);
    if (!OPTIMIZATION_CHOOSES(subquery_result_cache,
                              rows >= ROWS_MIN && rows >= KEY_ROWS_MIN * key_count))
        return whole;
    return complete_results(p, whole, cache_results(p, whole, cache, key_count));
}
