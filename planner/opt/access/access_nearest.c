/* access_nearest.c: builds and prices the Vector Scan. */
#include "planner/opt/access/access_nearest.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/bind/leakproof.h"
#include "planner/catalog/index_kind.h"
#include "planner/opt/access/access_int.h"
#include "planner/opt/node/box_terms.h"
#include "planner/plan/plan_index.h"
#include "types/func/func_oid.h"
#include "types/index/index_class.h"

enum { PARTITION_ENTRIES = 256 };

/* Times in microseconds: to start, and to score an entry, fetch a row or compute a distance. */
static const double start_us = 30, entry_us = 0.02, entry_dimension_us = 0.00005, fetch_us = 2,
                    distance_us = 0.05, distance_dimension_us = 0.0008;

const struct expr *nearest_distance(const struct expr_order *key)
{
    const struct expr *e = key->expr;
    bool is_distance =
        e->op == EXPR_FUNC && (item_class_of_distance(e->oper) || box_term_space_of_distance(e));
    return is_distance && !key->desc && !key->nulls_first ? e : NULL;
}

bool nearest_is_approximate(const struct pnode *n)
{
    for (; n && n->n_order && n->kind != PLAN_OP_SORT; n = n->child[0])
        if (n->kind == PLAN_OP_VECTOR_SCAN ||
            (n->kind == PLAN_OP_MERGE_APPEND && nearest_is_approximate(n->child[1])))
            return true;
    return false;
}

/* ---- conditions ---- */

/* Returns whether `term` has the form `distance < x` or `y - distance > x`, so that it rejects all
 * rows that are farther than one that it rejects. */
static bool is_cutoff(const struct expr *term, const struct expr *distance)
{
    enum opclass_strategy strategy =
        term->op == EXPR_FUNC && term->oper ? oper_strategy(term->oper) : STRATEGY_NONE;
    if (strategy == STRATEGY_NONE || strategy == STRATEGY_EQ)
        return false;
    const struct expr *less = term->args[strategy > STRATEGY_EQ],
                      *more = term->args[strategy < STRATEGY_EQ];
    if (is_row_independent(more))
        return expr_equal(less, distance);
    /* The second form is true for NaN, which an exact order must not lose. */
    return !box_term_space_of_distance(distance) && is_row_independent(less) &&
           more->op == EXPR_FUNC && more->oper == OPR_FLOAT8MI &&
           is_row_independent(more->args[0]) && expr_equal(more->args[1], distance);
}

/* The scan and its exact search each get a copy of the conditions in `own`. */
struct divided_terms {
    struct expr **own, **above;
    uint32_t own_count, above_count;
    struct expr *cutoff; /* It is NULL or the last of `own`. */
};

static struct divided_terms divide_terms(struct planner *p, const struct search *s)
{
    struct divided_terms t = {arena_array(p->arena, struct expr *, s->n_terms + 1),
                              arena_array(p->arena, struct expr *, s->n_terms + 1)};
    for (uint32_t i = 0; i < s->n_terms; i++) {
        struct expr *term = s->terms[i];
        if (!may_copy_expr(term) || ((t.above_count || t.cutoff) && !term_is_leakproof(term)))
            t.above[t.above_count++] = term;
        else if (!t.cutoff && is_cutoff(term, s->order->expr))
            t.cutoff = term;
        else
            t.own[t.own_count++] = term;
    }
    if (t.cutoff)
        t.own[t.own_count++] = t.cutoff;
    return t;
}

/* ---- the index ---- */

struct nearest_request {
    const struct search *search;
    struct divided_terms terms;
    struct expr *guard; /* If not NULL, the path may read the index only while this is true. */
};

/* Returns the operand that `distance` compares key `k` of `x` with, or NULL. */
static struct expr *find_query(struct planner *p, const struct rel *rel, const struct cat_index *x,
                               uint32_t k, const struct expr *distance)
{
    const struct bound_index *trees = index_trees(p, rel, x);
    for (int side = 0; trees && side < 2; side++) {
        struct expr *query = distance->args[1 - side];
        if (expr_equal(expr_bare(distance->args[side]), expr_bare(trees->keys[k])) &&
            is_known_before(p, query))
            return query;
    }
    return NULL;
}

/* The distance is computed before a policy that the scan does not evaluate. A routine in the query
 * vector could then tell that there is a hidden row. An error cannot, because the scan computes and
 * checks the vector before it reads anything, unless it has a guard. */
static bool may_reveal_rows(const struct planner *p, const struct nearest_request *request,
                            const struct expr *query)
{
    const struct query *q = p->known[request->search->rel->number].query;
    return p->b->has_guards && (request->terms.above_count || !q || q->is_barrier) &&
           (request->guard || !is_for_all(query) || (expr_traits(query) & EXPR_HAS_SUBQUERY));
}

/* ---- the exact search ---- */

static bool mark_column(const struct expr *e, void *used, bool *stop)
{
    if (e->op == EXPR_COLUMN)
        bit_set(used, e->index);
    return true;
}

/* Plans the keys of the matching rows in the order of their distance, without other columns. */
static int plan_exact(struct planner *p, const struct search *s, const struct divided_terms *t,
                      struct pnode **out, struct err *err)
{
    struct rel *rel = s->rel;
    struct expr **outs = arena_array(p->arena, struct expr *, 2);
    uint64_t *used = arena_array(p->arena, uint64_t, rel->n_columns / 64 + 1),
             *all = p->used[rel->number];
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (rel->columns[i].attnum == REL_KEY)
            outs[0] = rel_column_expr(p->b, rel, i);
    if (bug_if(!outs[0], err))
        return err->code;
    outs[1] = s->order->expr;
    for (uint32_t i = 0; i < 2 + t->own_count; i++)
        expr_walk(i < 2 ? outs[i] : t->own[i - 2], mark_column, used);
    struct expr *limit = p->limit, *offset = p->offset;
    p->used[rel->number] = used;
    p->limit = p->offset = NULL;
    int rc = plan_rel(p, rel, t->own, t->own_count, NULL, 0, out, err);
    p->used[rel->number] = all;
    p->limit = limit;
    p->offset = offset;
    if (!rc)
        *out = node_sort(p, node_project(p, *out, outs, 2), s->order, 1, NULL, NULL);
    return rc;
}

/* ---- the scan ---- */

/* Returns the number of dense dimensions that take as long to compare as one key. */
static double count_words(struct planner *p, const struct pnearest *search)
{
    enum { WORDS_PER_SPARSE_BYTE = 3, SPARSE_BYTES_MIN = 256 };
    if (!item_class_of_distance(search->distance->oper)->is_sparse)
        return search->query->type == TYPE_BIT ? search->dimensions / 8.0 : search->dimensions;
    struct expr *const *args = search->distance->args;
    double bytes = fmax(expr_width(p, args[0]), expr_width(p, args[1]));
    return WORDS_PER_SPARSE_BYTE * fmax(bytes, SPARSE_BYTES_MIN);
}

/* The cost is linear in the rows taken. The share of entries whose rows pass the filter decides how
 * many are fetched, and more candidates come from more partitions. */
static void price_scan(struct planner *p, struct pnode *n, struct pnearest *search)
{
    enum { ENTRIES_PER_CANDIDATE = 100 };
    double all = rel_known(p, n->rel)->rows;
    double entries = fmax(all * index_share(p, n->rel, n->index, NULL, 0), 1);
    double words = count_words(p, search);
    double compare_us = distance_us + words * distance_dimension_us;
    n->rows = fmax(fmin(all * terms_selectivity(p, n->terms, n->n_terms), entries), 1);
    n->scanned = fmin(entries, PLAN_VECTOR_PATIENCE * PARTITION_ENTRIES);
    node_price(p, n);
    search->entry_us = entry_us + words * entry_dimension_us;
    search->row_us = fetch_us + compare_us;
    search->exact_us = n->child[0]->child[0]->cost + n->rows * compare_us;
    n->startup = start_us + n->scanned * search->entry_us;
    double further = entries > n->scanned ? ENTRIES_PER_CANDIDATE : 0;
    n->cost = n->startup + entries * (search->row_us + further * search->entry_us);
}

/* The entries have the boxes, so the scan fetches few rows that are too far. */
static void price_shape_scan(struct planner *p, struct pnode *n, struct pnearest *search)
{
    const double box_us = 0.15, shape_distance_us = 0.2;
    double all = rel_known(p, n->rel)->rows;
    double entries = fmax(all * index_share(p, n->rel, n->index, NULL, 0), 1);
    n->rows = fmax(fmin(all * terms_selectivity(p, n->terms, n->n_terms), entries), 1);
    n->scanned = entries;
    node_price(p, n);
    search->entry_us = box_us;
    search->row_us = fetch_us + shape_distance_us;
    search->exact_us = n->child[0]->child[0]->cost + n->rows * shape_distance_us;
    n->startup = start_us;
    n->cost = n->startup + entries * (search->row_us + search->entry_us);
}

/* A scan whose query vector is null leaves everything to its exact search. */
static struct expr *guard_query(struct planner *p, struct expr *guard, struct expr *query)
{
    if (!guard)
        return query;
    struct expr *e = expr_new(p->arena, EXPR_CASE, query->type, query->typmod, 2);
    e->args[0] = guard;
    e->args[1] = query;
    return e;
}

static int plan_scan(struct planner *p, const struct nearest_request *request,
                     const struct cat_index *x, uint32_t k, struct pnode **out, struct err *err)
{
    const struct search *s = request->search;
    struct divided_terms t = request->terms;
    double taken = limit_value(p->limit, p->offset);
    struct expr *query = find_query(p, s->rel, x, k, s->order->expr);
    struct pnode *exact = NULL;
    *out = NULL;
    if (!query || may_reveal_rows(p, request, query))
        return 0;
    if (plan_exact(p, s, &t, &exact, err))
        return err->code;
    struct pnearest *search = arena_new(p->arena, struct pnearest);
    *search = (struct pnearest){.query = guard_query(p, request->guard, query),
                                .distance = s->order->expr,
                                .cutoff = t.cutoff,
                                .class_oid = index_class_oid(x, k),
                                .key = (uint8_t)k,
                                .dimensions = (uint32_t)x->keys->typmod,
                                .lists = (uint32_t)index_option_int(x, "lists")};
    struct pnode *n = node_new(p, PLAN_OP_VECTOR_SCAN, exact, NULL);
    n->nearest = search;
    n->rel = s->rel;
    n->index = x;
    n->schema = s->rel->object->relation->schema;
    n->terms = t.own;
    n->n_terms = t.own_count - (t.cutoff != NULL);
    n->limit = is_known_before(p, p->limit) ? p->limit : NULL;
    n->offset = p->offset && is_known_before(p, p->offset) ? p->offset : NULL;
    choose_table_columns(p, n, s->rel);
    n->outs[n->n_outs++] = search->distance;
    (x->form == INDEX_VECTOR ? price_scan : price_shape_scan)(p, n, search);
    if (OPTIMIZATION_IS_FORCED(index_scan))
        search->exact_us = UINT32_MAX;
    n = node_filter(p, n, t.above, t.above_count);
    /* Partitions can be merged only if all have the order. A small one soon searches exactly. */
    if (cost_of_part(n, taken) < search->exact_us || s->rel->object->parent_oid)
        *out = n;
    return 0;
}

static int plan_vectors(struct planner *p, const struct nearest_request *request,
                        const struct cat_index *x, struct pnode **out, struct err *err)
{
    uint32_t oper = request->search->order->expr->oper;
    *out = NULL;
    return item_class_by_oid(index_class_oid(x, 0))->distance == oper
               ? plan_scan(p, request, x, 0, out, err)
               : 0;
}

const struct index_paths index_paths_vector = {.plan_nearest = plan_vectors};

int nearest_plan_shapes(struct planner *p, const struct nearest_request *request,
                        const struct cat_index *x, struct pnode **out, struct err *err)
{
    const struct grid_space *space = box_term_space_of_distance(request->search->order->expr);
    *out = NULL;
    for (uint32_t k = 0; space && !*out && k < x->n_keys; k++)
        if (item_support_of(index_item_class(x, k))->space == space &&
            plan_scan(p, request, x, k, out, err))
            return err->code;
    return 0;
}

/* ---- choosing an index ---- */

/* Puts the partial indexes that parameters select in front of *path, which may be NULL. */
static int add_guarded(struct planner *p, struct nearest_request request, struct pnode **path,
                       struct err *err)
{
    enum { GUARDED_MAX = 64 };
    struct search own = {
        .rel = request.search->rel, .terms = request.terms.own, .n_terms = request.terms.own_count};
    const struct cat_relation *r = own.rel->object->relation;
    read_bounds(p, &own);
    for (uint32_t i = 0, count = 0; i < r->n_indexes && count < GUARDED_MAX; i++) {
        const struct cat_index *x = &r->indexes[i];
        index_nearest_fn *plan_nearest = index_paths_of(x)->plan_nearest;
        struct expr *guard = plan_nearest ? index_guard(p, &own, x) : NULL;
        struct pnode *scan = NULL;
        request.guard = *path ? NULL : guard;
        if (guard && plan_nearest(p, &request, x, &scan, err))
            return err->code;
        if (!scan)
            continue;
        *path = *path ? node_either(p, request.search, guard, scan, *path) : scan;
        count++;
    }
    return 0;
}

/* Prefers a partial index, in which fewer entries fail the filter. */
int nearest_plan(struct planner *p, const struct search *s, struct pnode **out, struct err *err)
{
    const struct cat_relation *r = s->rel->object->relation;
    struct nearest_request request = {s, divide_terms(p, s)};
    double best_share = HUGE_VAL;
    *out = NULL;
    if (limit_value(p->limit, p->offset) <= 0 || !OPTIMIZATION(index_scan))
        return 0;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        index_nearest_fn *plan_nearest = index_paths_of(x)->plan_nearest;
        struct pnode *path = NULL;
        if (!plan_nearest ||
            !index_serves(p, s->rel, x, request.terms.own, request.terms.own_count))
            continue;
        double share = index_share(p, s->rel, x, NULL, 0);
        if (share < best_share && plan_nearest(p, &request, x, &path, err))
            return err->code;
        if (path) {
            best_share = share;
            *out = path;
        }
    }
    return add_guarded(p, request, out, err);
}
