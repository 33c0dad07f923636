/* subquery_cache.c: builds the plan that reads a correlated subquery's rows for all keys at once.
 */
#include "planner/opt/subquery_cache.h"

#include "base/config/optimization.h"
#include "planner/bind/leakproof.h"
#include "planner/opt/join_int.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/cache_node.h"
#include "planner/opt/node/speculation.h"
#include "planner/opt/parameterized_path.h"

enum { KEYS_MAX = 8, BYTES_MAX = 1 << 30 };

/* The cost in microseconds of returning one row from the cache. */
#define ROW_GIVEN 0.02

struct terms {
    struct expr **items;
    uint32_t n, cap;
};

struct split {
    struct planner *p;
    const struct cached_view *view;
    struct terms all;  /* The conditions that are applied when the rows for all keys are read. */
    struct terms late; /* The conditions that are applied later, to the cached rows of one key. */
    struct expr *values[KEYS_MAX], *keys[KEYS_MAX];
    uint32_t n_keys;
    uint32_t leaky_count; /* The number of conditions, other than keys, that can leak. */
    bool is_refused;
};

static bool read_key(struct split *s, struct expr *term)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 || s->n_keys == KEYS_MAX ||
        oper_strategy(term->oper) != STRATEGY_EQ)
        return false;
    int outer = expr_traits(term->args[0]) & EXPR_HAS_OUTER ? 0 : 1;
    struct expr *value = term->args[outer], *key = term->args[1 - outer];
    if ((expr_traits(key) & (EXPR_HAS_OUTER | EXPR_HAS_COLUMN)) != EXPR_HAS_COLUMN ||
        (expr_traits(value) & (EXPR_HAS_OUTER | EXPR_HAS_COLUMN)) != EXPR_HAS_OUTER)
        return false;
    if (value->type != key->type) {
        struct expr *fitted = fit_value(s->p, value, key->type);
        key = fitted ? key : fit_value(s->p, key, value->type);
        value = fitted ? fitted : value;
    }
    if (!key || !may_speculate(key))
        return false;
    s->values[s->n_keys] = value;
    s->keys[s->n_keys++] = key;
    return true;
}

/* An invalid pattern fails for any key, and the single-key plan then decides about the error. */
static bool may_fail_for_one_key(const struct expr *term)
{
    const struct expr *tested = matches_fixed_pattern(term) ? term->args[0] : term;
    return (expr_traits(tested) & EXPR_FALLIBLE) && !may_speculate(tested);
}

/* Returns true if the condition `term` can be applied while the subquery's rows for all keys are
 * read into the cache. Otherwise records it as a key equality, or as a condition for the cached
 * rows of one key (`late`), and returns false. The cache includes rows that the query might never
 * have read, so a condition that can raise an error must be applied late. */
static bool split_term(struct split *s, struct expr *term)
{
    uint32_t traits = expr_traits(term);
    s->is_refused |= (traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)) != 0;
    bool is_for_all_keys = !(traits & EXPR_HAS_OUTER) && !may_fail_for_one_key(term);
    if (!is_for_all_keys && !(traits & (EXPR_WAITS | EXPR_HAS_HOST)) && read_key(s, term))
        return false;
    /* A policy that is applied late must not be overtaken by a condition that can reveal rows. */
    s->leaky_count += !term_is_leakproof(term);
    s->is_refused |= s->p->b->has_guards && s->leaky_count > 1;
    if (!is_for_all_keys)
        split_terms(s->p->arena, term, &s->late.items, &s->late.n, &s->late.cap);
    return is_for_all_keys;
}

static bool is_constant(const struct planner *p, const struct rel *rel)
{
    if (rel->kind != REL_CTE)
        return rel->kind == REL_TABLE && !rel->lock && !rel->object->relation->system;
    const struct query *q = rel->cte->query;
    uint32_t shows = EXPR_HAS_VOLATILE | (q->has_agg ? 0 : EXPR_FALLIBLE);
    return !cte_varies(rel->cte) && !rel->cte->recursive && !(query_traits(p->b, q) & shows);
}

/* Returns a copy of the join tree `j` without the conditions that cannot be applied for all keys at
 * once. `fixed` means that conditions cannot be moved out of `j` because of an outer join, so
 * finding such a condition rules out caching. */
static struct join_node *split_join(struct split *s, const struct join_node *j, bool fixed)
{
    struct terms on = {0};
    uint32_t kept = 0;
    if (!j)
        return NULL;
    struct join_node *copy = arena_memdup(s->p->arena, j, sizeof *j);
    if (j->is_leaf) {
        const struct rel *rel = s->p->b->rels[j->rel];
        s->is_refused |= rel != s->view->rel && !is_constant(s->p, rel);
        return copy;
    }

    bool is_inner = j->type == PLAN_JOIN_INNER;
    copy->left = split_join(s, j->left, fixed || j->type == PLAN_JOIN_FULL);
    copy->right = split_join(s, j->right, fixed || !is_inner);
    split_terms(s->p->arena, j->on, &on.items, &on.n, &on.cap);
    for (uint32_t i = 0; i < on.n; i++)
        if (split_term(s, on.items[i]))
            on.items[kept++] = on.items[i];
    s->is_refused |= kept < on.n && (fixed || !is_inner);
    copy->on = kept ? expr_and(s->p->arena, on.items, kept) : NULL;
    return copy;
}

bool subquery_sees_changed_setting(const struct planner *p, const struct query *q)
{
    return q->n_params && (p->statement_traits & EXPR_SETS_SETTING) &&
           (query_traits(p->b, q) & (EXPR_HAS_STABLE | EXPR_HAS_SETTING));
}

/* Returns whether the rows of `q` may be cached. Under SERIALIZABLE the rows of all keys count as
 * read, which is acceptable only if the per-row plan `one` scans the whole table too. */
static bool may_cache(const struct planner *p, const struct query *q, const struct pnode *one)
{
    return q->n_params && q->from && !q->locks && !q->reads_varying && p->opt->unnest &&
           (!p->opt->serializable || (one->kind == PLAN_OP_SCAN && !one->n_spans)) &&
           p->b->n_rels <= SEARCH_MAX && !subquery_sees_changed_setting(p, q);
}

static bool reads_constant_tables(const struct planner *p, const struct join_node *j)
{
    if (j && j->is_leaf)
        return is_constant(p, p->b->rels[j->rel]);
    return !j || (reads_constant_tables(p, j->left) && reads_constant_tables(p, j->right));
}

struct cached_view subquery_cache_save_view(struct planner *p, const struct query *q)
{
    enum { VARYING = EXPR_HAS_OUTER | EXPR_HAS_SUBQUERY | EXPR_HAS_VOLATILE | EXPR_WAITS };
    struct rel *rel = q->n_params && q->from && q->from->is_leaf ? p->b->rels[q->from->rel] : NULL;
    if (!rel || rel->kind != REL_SUBQUERY || !OPTIMIZATION(subquery_view_cache))
        return (struct cached_view){0};

    struct query *view = rel->query;
    bool is_grouped = (view->has_agg || view->distinct) && !view->has_window && !view->set;
    /* A set-returning function could produce any number of rows for a key that is never used. */
    if (!is_grouped || view->has_srf || view->is_barrier || (query_traits(p->b, view) & VARYING) ||
        !reads_constant_tables(p, view->from))
        return (struct cached_view){0};
    return (struct cached_view){rel, arena_memdup(p->arena, view, sizeof *view)};
}

/* A table's partitions are known only once the per-row plan has been made. */
static bool may_plan_view_again(const struct planner *p, const struct cached_view *view)
{
    struct rel unkeyed = *view->rel;
    unkeyed.query = view->query;
    return count_parameterized_tables(p, &unkeyed);
}

/* Plans `from` for all keys. A view is planned without the conditions that the per-row plan has
 * pushed into it. */
static int plan_unkeyed(struct split *s, struct join_node *from, const struct expr_order *order,
                        uint32_t n_order, struct pnode **out, struct err *err)
{
    struct rel *rel = s->view->rel;
    if (!rel)
        return plan_from(s->p, from, s->all.items, s->all.n, order, n_order, out, err);

    struct query *keyed = rel->query;
    rel->query = s->view->query;
    int rc = plan_parameterized(s->p, rel, s->all.items, s->all.n, out, err);
    rel->query = keyed;
    return rc;
}

/* Plans the read of the rows for all keys. The rows of each key come in the same order as in the
 * per-row plan `one`. The order between keys does not matter. */
static int plan_all(struct split *s, struct join_node *from, const struct pnode *one,
                    struct pnode **out, struct err *err)
{
    struct planner *p = s->p;
    uint32_t n = one->n_order ? s->n_keys + one->n_order : 0;
    struct expr_order *order = arena_array(p->arena, struct expr_order, n + 1);
    for (uint32_t i = 0; i < n; i++)
        order[i] =
            i < s->n_keys ? (struct expr_order){.expr = s->keys[i]} : one->order[i - s->n_keys];
    struct expr *limit = p->limit, *offset = p->offset;
    p->limit = p->offset = NULL;
    int rc = plan_unkeyed(s, from, order, n, out, err);
    p->limit = limit;
    p->offset = offset;
    if (!rc && !node_ordered_by(*out, order, n))
        *out = node_sort(p, *out, one->order, one->n_order, NULL, NULL);
    return rc;
}

static bool is_order_safe(const struct pnode *n)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < n->n_order; i++)
        traits |= expr_traits(n->order[i].expr);
    return !(traits & (EXPR_FALLIBLE | EXPR_HAS_OUTER | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY));
}

/* Combines the plan for all keys and the per-row plan into a cache node. It outputs the columns
 * common to both plans, which include all relation columns that the query reads. */
static struct pnode *make_cache_node(struct split *s, struct pnode *all, struct pnode *one)
{
    struct planner *p = s->p;
    struct expr **outs = arena_array(p->arena, struct expr *, one->n_outs + s->n_keys);
    uint32_t n_outs = 0;
    for (uint32_t i = 0; i < one->n_outs; i++)
        if (node_find(all, one->outs[i]) >= 0)
            outs[n_outs++] = one->outs[i];
    one = node_project(p, one, outs, n_outs);

    /* A key that `all` has already computed must not be projected away and computed again. */
    for (uint32_t i = 0; i < s->n_keys; i++) {
        bool is_listed = false;
        for (uint32_t k = 0; k < n_outs; k++)
            is_listed |= expr_equal(outs[k], s->keys[i]);
        if (!is_listed)
            outs[n_outs++] = s->keys[i];
    }
    all = node_project(p, all, outs, n_outs);

    struct pnode *n = cache_node_new(p, all, one, s->keys, s->values, s->n_keys);
    n->terms = s->late.items;
    n->n_terms = s->late.n;
    node_work(p, n);
    return n;
}

static bool is_worth_it(struct split *s, const struct pnode *all, const struct pnode *one)
{
    double rows_a_key = all->rows / exprs_distinct(s->p, s->keys, s->n_keys, all->rows);
    return all->rows * (double)all->work.width < BYTES_MAX &&
           OPTIMIZATION_CHOOSES(subquery_cache, rows_a_key * ROW_GIVEN < one->cost);
}

int plan_kept(struct planner *p, const struct query *q, const struct cached_view *view,
              struct expr **terms, uint32_t n_terms, struct pnode **rows, struct err *err)
{
    struct split s = {.p = p, .view = view};
    struct pnode *all;
    if (!may_cache(p, q, *rows) || !is_order_safe(*rows) ||
        (view->rel && !may_plan_view_again(p, view)))
        return 0;
    struct join_node *from = split_join(&s, q->from, false);
    for (uint32_t i = 0; i < n_terms; i++)
        if (split_term(&s, terms[i]))
            split_terms(p->arena, terms[i], &s.all.items, &s.all.n, &s.all.cap);
    if (s.is_refused || !s.n_keys)
        return 0;
    int rc = plan_all(&s, from, *rows, &all, err);
    if (!rc && is_worth_it(&s, all, *rows))
        *rows = make_cache_node(&s, all, *rows);
    return rc;
}

struct pnode *cache_parameterized_plan(struct planner *p, struct pnode *all, struct pnode *one,
                                       struct expr **terms, uint32_t n_terms)
{
    struct split s = {.p = p};
    for (uint32_t i = 0; i < n_terms; i++)
        if ((expr_traits(terms[i]) & (EXPR_WAITS | EXPR_HAS_HOST)) || !read_key(&s, terms[i]))
            split_terms(p->arena, terms[i], &s.late.items, &s.late.n, &s.late.cap);
    if (!s.n_keys || all->rows * (double)all->work.width >= BYTES_MAX)
        return NULL;
    struct pnode *n = make_cache_node(&s, all, one);
    n->n_order = 0;
    return n;
}
