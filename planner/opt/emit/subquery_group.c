/* subquery_group.c: copies the operators above a subquery's cache into a plan for many outer rows.
 *
 * Each copy returns the columns of its original, followed by the columns of the outer row. Those
 * are named by the subquery's parameters, so the original expressions read them unchanged.
 */
#include "planner/opt/emit/subquery_group.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/node/speculation.h"
#include "types/func/func_trait.h"
#include "types/type/array.h"

enum { DEPTH_MAX = 16, EFFECTS = EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_WAITS };

struct grouping {
    struct planner *p;
    const struct query_param *params;
    uint32_t n_params;
    double asked;
    const struct pnode *cache;
    struct expr **outer; /* The parameters, and then the number of the outer row. */
    uint32_t slot;
};

/* ---- which plans qualify ---- */

static uint32_t traits_of(struct expr *const *exprs, uint32_t n)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < n; i++)
        traits |= exprs[i] ? expr_traits(exprs[i]) : 0;
    return traits;
}

static bool may_copy_aggregate(const struct pnode *n)
{
    for (uint32_t i = 0; i < n->n_calls; i++)
        if (classify_aggregate(n->calls[i]) == PLAIN_NONE &&
            !func_has_trait(n->calls[i]->func, TRAIT_NULL_IF_EMPTY))
            return false;
    return !n->n_sets && !n->n_sort && n->agg_mode == PLAN_AGG_COMPLETE &&
           n->n_outs == n->n_group + n->n_calls &&
           !((traits_of(n->calls, n->n_calls) | traits_of(n->group, n->n_group)) & EFFECTS);
}

/* A filter that reads only parameters would be tested once for all outer rows. */
static bool may_copy_terms(const struct pnode *n)
{
    uint32_t traits = traits_of(n->terms, n->n_terms);
    bool is_one_time = true;
    for (uint32_t i = 0; i < n->n_terms; i++)
        is_one_time &= is_row_independent(n->terms[i]);
    return !(traits & EFFECTS) && !(is_one_time && (traits & EXPR_HAS_OUTER));
}

static bool may_copy(const struct pnode *n)
{
    struct expr *counts[] = {n->limit, n->offset};
    switch (n->kind) {
    case PLAN_OP_PROJECT:
        return !(traits_of(n->defs, n->n_outs) & EFFECTS);
    case PLAN_OP_AGGREGATE:
        return may_copy_aggregate(n);
    case PLAN_OP_FILTER:
        return n->n_outs == n->child[0]->n_outs && may_copy_terms(n);
    case PLAN_OP_SORT:
        return n->n_outs == n->child[0]->n_outs;
    case PLAN_OP_LIMIT:
        return n->n_outs == n->child[0]->n_outs && !n->with_ties &&
               !(traits_of(counts, 2) & ~(uint32_t)(EXPR_HAS_PARAM | EXPR_FALLIBLE));
    default:
        return false;
    }
}

/* Returns the cache at the bottom of `n`, or NULL unless all operators above it can be copied.
 * `stops_early` says that the consumer may not read all rows. The copy always computes all of them,
 * so it must not get conditions or targets that may be expensive in that case. */
static const struct pnode *find_cache(const struct pnode *n, bool stops_early)
{
    for (uint32_t depth = 0; n->kind != PLAN_OP_KEPT; n = n->child[0]) {
        if (++depth > DEPTH_MAX || !may_copy(n))
            return NULL;
        uint32_t traits = n->kind == PLAN_OP_PROJECT ? traits_of(n->defs, n->n_outs)
                                                     : traits_of(n->terms, n->n_terms);
        if (stops_early && (traits & EXPR_FALLIBLE))
            return NULL;
        if (n->kind != PLAN_OP_PROJECT && n->kind != PLAN_OP_FILTER)
            stops_early = n->kind == PLAN_OP_LIMIT;
    }
    bool qualifies = n->n_outs == n->child[1]->n_outs && may_copy_terms(n) &&
                     !(traits_of(n->right_keys, n->n_keys) & EFFECTS) &&
                     !(stops_early && (traits_of(n->terms, n->n_terms) & EXPR_FALLIBLE));
    return qualifies ? n : NULL;
}

/* ---- the copy ---- */

static struct expr **concat(struct planner *p, struct expr *const *a, uint32_t n_a,
                            struct expr *const *b, uint32_t n_b)
{
    struct expr **both = arena_array(p->arena, struct expr *, n_a + n_b + 1);
    for (uint32_t i = 0; i < n_a + n_b; i++)
        both[i] = i < n_a ? a[i] : b[i - n_a];
    return both;
}

static struct expr **with_outer(const struct grouping *g, struct expr *const *exprs, uint32_t n)
{
    return concat(g->p, exprs, n, g->outer, g->n_params + 1);
}

/* Prices the copy `n` of `original`, and gives it the names under which the parent knows both. */
static struct pnode *finish_copy(const struct grouping *g, struct pnode *n,
                                 const struct pnode *original)
{
    n->rows = original->rows * g->asked;
    n->n_order = 0;
    node_price(g->p, n);
    n->outs = with_outer(g, original->outs, original->n_outs);
    n->n_outs = original->n_outs + g->n_params + 1;
    return n;
}

/* Returns a scan of a spool whose rows consist of `columns` and an outer row. */
static struct pnode *scan_spool(const struct grouping *g, uint32_t slot, struct expr **columns,
                                uint32_t n_columns, double rows)
{
    struct pnode *n = node_new(g->p, PLAN_OP_CTE_SCAN, NULL, NULL);
    n->slot = slot;
    n->rows = rows;
    n->outs = with_outer(g, columns, n_columns);
    n->n_outs = n_columns + g->n_params + 1;
    node_price(g->p, n);
    return n;
}

static struct pnode *project(const struct grouping *g, struct pnode *child, struct expr **defs,
                             const struct pnode *original)
{
    struct pnode *n = node_new(g->p, PLAN_OP_PROJECT, child, NULL);
    n->outs = n->defs = with_outer(g, defs, original->n_outs);
    n->n_outs = original->n_outs + g->n_params + 1;
    return finish_copy(g, n, original);
}

static struct pnode *copy_cache(const struct grouping *g, const struct pnode *cache)
{
    const struct pnode *all = cache->child[0];
    struct expr **names = concat(g->p, cache->child[1]->outs, cache->n_outs,
                                 all->outs + cache->n_outs, all->n_outs - cache->n_outs);
    struct pnode *n = scan_spool(g, g->slot + 1, names, all->n_outs, cache->rows * g->asked);
    if (cache->n_terms) {
        n = node_new(g->p, PLAN_OP_FILTER, n, NULL);
        n->terms = cache->terms;
        n->n_terms = cache->n_terms;
        node_price(g->p, n);
    }
    return all->n_outs > cache->n_outs ? project(g, n, names, cache) : finish_copy(g, n, cache);
}

/* Joins `groups`, whose first column is the number of the outer row, with the outer rows. */
static struct pnode *join_outer_rows(const struct grouping *g, struct pnode *groups, uint8_t type)
{
    struct pnode *outer = scan_spool(g, g->slot, NULL, 0, g->asked);
    struct pnode *n = node_new(g->p, PLAN_OP_HASH_JOIN, outer, groups);
    n->join_type = type;
    n->left_keys = n->right_keys = g->outer + g->n_params;
    n->n_keys = 1;
    n->outs = concat(g->p, outer->outs, outer->n_outs, groups->outs, groups->n_outs);
    n->n_outs = outer->n_outs + groups->n_outs;
    node_price(g->p, n);
    return n;
}

/* Without GROUP BY, an outer row has a result even if it has no rows, and its counts are 0. */
static struct pnode *copy_aggregate(const struct grouping *g, const struct pnode *original,
                                    struct pnode *child)
{
    struct planner *p = g->p;
    struct pnode *n = node_new(p, PLAN_OP_AGGREGATE, child, NULL);
    n->group = concat(p, g->outer + g->n_params, 1, original->group, original->n_group);
    n->n_group = original->n_group + 1;
    n->calls = original->calls;
    n->n_calls = original->n_calls;
    n->own_order = original->own_order;
    n->outs = concat(p, n->group, n->n_group, n->calls, n->n_calls);
    n->n_outs = original->n_outs + 1;
    n->rows = original->rows * g->asked;
    node_price(p, n);
    struct expr **defs = concat(p, n->outs + 1, original->n_outs, NULL, 0);
    for (uint32_t i = 0; !original->n_group && i < n->n_calls; i++) {
        if (classify_aggregate(n->calls[i]) != PLAIN_COUNT)
            continue;
        defs[i] = expr_int8_or(p->arena, n->calls[i], 0);
    }
    n = join_outer_rows(g, n, original->n_group ? PLAN_JOIN_INNER : PLAN_JOIN_LEFT);
    return project(g, n, defs, original);
}

static struct pnode *copy_plan(const struct grouping *g, const struct pnode *original)
{
    if (original == g->cache)
        return copy_cache(g, original);
    struct pnode *child = copy_plan(g, original->child[0]);
    if (original->kind == PLAN_OP_AGGREGATE)
        return copy_aggregate(g, original, child);
    if (original->kind == PLAN_OP_PROJECT)
        return project(g, child, original->defs, original);
    struct pnode *n = node_new(g->p, original->kind, child, NULL);
    if (n->kind == PLAN_OP_FILTER) {
        n->terms = original->terms;
        n->n_terms = original->n_terms;
    } else if (n->kind == PLAN_OP_SORT) { /* Only the order within an outer row matters. */
        n->sort = original->sort;
        n->n_sort = original->n_sort;
    } else {
        n->limit = original->limit;
        n->offset = original->offset;
        n->per_group = true;
    }
    return finish_copy(g, n, original);
}

/* ---- the whole plan ---- */

static struct expr *make_outer(struct planner *p, uint32_t slot, uint32_t type, int32_t typmod)
{
    struct expr *e = expr_new(p->arena, EXPR_OUTER, type, typmod, 0);
    e->index = slot;
    return e;
}

struct naming {
    struct grouping *g;
    bool is_ambiguous;
};

static bool note_parameter(const struct expr *e, void *arg, bool *stop)
{
    struct naming *naming = arg;
    struct grouping *g = naming->g;
    for (uint32_t i = 0; e->op == EXPR_OUTER && i < g->n_params; i++) {
        if (g->params[i].slot != e->index)
            continue;
        naming->is_ambiguous |= g->outer[i] && !expr_equal(g->outer[i], e);
        g->outer[i] = (struct expr *)e;
    }
    return true;
}

static void note_parameters(struct naming *naming, struct expr *const *exprs, uint32_t n)
{
    for (uint32_t i = 0; exprs && i < n; i++)
        expr_walk(exprs[i], note_parameter, naming);
}

/* Fills g->outer with the parameters as the operators spell them. Returns false if one has two
 * spellings, because the second would not find its column. */
static bool name_outer_columns(struct grouping *g, const struct pnode *root)
{
    struct naming naming = {g};
    g->outer = arena_array(g->p->arena, struct expr *, g->n_params + 1);
    for (const struct pnode *n = root; n != g->cache->child[0]; n = n->child[0]) {
        note_parameters(&naming, n->defs, n->n_outs);
        note_parameters(&naming, n->terms, n->n_terms);
        note_parameters(&naming, n->group, n->n_group);
        note_parameters(&naming, n->calls, n->n_calls);
        note_parameters(&naming, n->right_keys, n->n_keys);
    }
    for (uint32_t i = 0; i < g->n_params; i++) {
        const struct query_param *param = &g->params[i];
        if (!g->outer[i])
            g->outer[i] = make_outer(g->p, param->slot, param->from->type, param->from->typmod);
    }
    g->outer[g->n_params] = make_outer(g->p, g->p->b->n_outer++, TYPE_INT4, -1);
    return !naming.is_ambiguous;
}

static const struct grouped_plan *plan_grouped(struct grouping *g, const struct pnode *root,
                                               bool stops_early)
{
    struct planner *p = g->p;
    if (!g->n_params || g->asked < (double)OPTIMIZATION(subquery_group_plan_rows) ||
        (p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES)))
        return NULL;
    g->cache = find_cache(root, stops_early);
    if (!g->cache || !name_outer_columns(g, root))
        return NULL;
    g->asked = fmin(g->asked, BATCH_ROWS);
    g->slot = p->b->n_ctes;
    p->b->n_ctes += 2;
    struct grouped_plan plan = {.root = copy_plan(g, root),
                                .slot = g->slot,
                                .params = g->outer,
                                .n_params = g->n_params,
                                .keys = g->cache->right_keys,
                                .n_keys = g->cache->n_keys};
    return arena_memdup(p->arena, &plan, sizeof plan);
}

const struct grouped_plan *group_subplan(struct planner *p, const struct query *q,
                                         const struct pnode *root, uint16_t kind, double asked)
{
    struct grouping g = {p, q->params, q->n_params, asked};
    bool is_flat_array = kind == PLAN_SUB_ARRAY && !array_element_type(root->outs[0]->type);
    if (kind != PLAN_SUB_SCALAR && kind != PLAN_SUB_EXISTS && !is_flat_array)
        return NULL;
    return plan_grouped(&g, root, kind == PLAN_SUB_EXISTS);
}

bool apply_may_batch(const struct pnode *apply)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < apply->n_terms; i++)
        traits |= expr_traits(apply->terms[i]);

    bool has_effects = traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_WAITS);
    return apply->join_type <= PLAN_JOIN_LEFT && !apply->takes_first &&
           (!apply->n_terms || (!has_effects && OPTIMIZATION(lateral_condition_batches)));
}

const struct grouped_plan *group_apply(struct planner *p, const struct pnode *apply)
{
    struct grouping g = {p, apply->params, apply->n_params, apply->child[0]->rows};
    return apply_may_batch(apply) ? plan_grouped(&g, apply->child[1], false) : NULL;
}
