/* hashed_exists.c: hashing of an EXISTS that could not become a semi-join (under OR, in the target
 * list or in a FILTER) and that is evaluated for many rows.
 *
 * If the subquery refers to the outer row only in equalities, its keys are collected into a hash
 * set once. If it has other correlated conditions, a small set still lets most outer rows skip the
 * subquery.
 *
 * The subquery may read a table whose policies have subqueries. The set is then built above the
 * barrier that applies them, so it holds only the keys of visible rows.
 */
#include "planner/opt/hashed_exists.h"

#include "base/config/optimization.h"
#include "planner/catalog/relkind.h"
#include "planner/opt/node/speculation.h"

enum {
    /* A set of this many rows takes a few hundred megabytes and cannot spill to disk. */
    SET_ROWS_MAX = 2000000,
    /* A subquery run that costs more microseconds than this is assumed to scan the whole table
     * instead of using an index. */
    BY_INDEX_US_MAX = 1000,
    /* This bounds the relations of a subquery with barriers, which is planned three times. */
    RELATIONS_MAX = 12,
    /* A set behind a barrier must pay within this many runs. Its rows are expensive, and a LIMIT
     * may end the query long before the estimated number of outer rows. */
    BARRIER_RUNS_MAX = 200,
};

/* The cost in microseconds of inserting a row into the set or of probing the set for a row. */
#define SET_ROW 0.06
/* The cost in microseconds of starting a subplan: setting its parameters, rewinding it and caching
 * its result. */
#define START 1.5

struct keys {
    /* The outer side of each key equality, as an expression of the outer query. */
    struct expr **tests;
    struct target *values;
    uint32_t n;
    struct expr **rest;
    uint32_t n_rest;
    /* Whether the subquery has conditions besides the key equalities and `rest`. */
    bool needs_recheck;
};

static bool read_key(struct planner *p, const struct query *q, struct expr *term, struct keys *k)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) != STRATEGY_EQ)
        return false;
    int outer = expr_traits(term->args[0]) & EXPR_HAS_OUTER ? 0 : 1;
    struct expr *test = term->args[outer], *value = term->args[1 - outer];
    struct err ignored;
    if ((expr_traits(value) & EXPR_HAS_OUTER) || (expr_traits(test) & EXPR_HAS_COLUMN) ||
        (test->type != value->type && !type_is_equal_alike(test->type, value->type)))
        return false;
    struct expr *wider = fit_value(p, test, value->type);
    value = wider ? value : test->type == value->type ? value : fit_value(p, value, test->type);
    test = replace_slots(p, wider ? wider : test, q->params, q->n_params, &ignored);
    if (!value || !test)
        return false;
    k->tests[k->n] = test;
    k->values[k->n++] = (struct target){.expr = value, .name = "key"};
    return true;
}

static bool read_keys(struct planner *p, const struct query *q, struct keys *k)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(p->arena, q->where, &terms, &n, &cap);
    *k = (struct keys){.tests = arena_array(p->arena, struct expr *, n + 1),
                       .values = arena_array(p->arena, struct target, n + 1),
                       .rest = arena_array(p->arena, struct expr *, n + 1)};
    for (uint32_t i = 0; i < n; i++) {
        /* The set includes rows that the original subquery might never have read, so the conditions
         * used to build it must not be able to raise an error. */
        uint32_t traits = expr_traits(terms[i]);
        if (traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
            return false;
        bool is_safe = !(traits & EXPR_FALLIBLE) || may_speculate(terms[i]);
        if (is_safe && !(traits & EXPR_HAS_OUTER))
            k->rest[k->n_rest++] = terms[i];
        else if ((traits & EXPR_FALLIBLE) || !read_key(p, q, terms[i], k))
            k->needs_recheck = true;
    }
    return k->n && k->n <= q->n_params;
}

static bool has_plain_shape(const struct planner *p, const struct query *q, double asked)
{
    return asked >= OPTIMIZATION(subquery_set_rows) && p->opt->unnest && q->n_params && !q->set &&
           !q->has_agg && !q->has_window && !q->has_srf && !q->limit && !q->offset && !q->n_ctes &&
           !q->locks && !q->reads_varying && q->from;
}

bool subquery_may_run_once(const struct planner *p, const struct query *q, double asked)
{
    uint32_t n_tables = 0;
    return has_plain_shape(p, q, asked) && has_tables_only(p, q->from, &n_tables);
}

/* ---- tables behind policies ---- */

struct barriers {
    uint32_t count, relation_count;
    struct rel *rels[RELATIONS_MAX];
};

/* Returns whether the condition `e`, which may be NULL, may be tested for any row. */
static bool is_safe_condition(const struct expr *e)
{
    if (!e)
        return true;
    if (e->op != EXPR_AND && e->op != EXPR_OR)
        return may_speculate(e) || compares_with_setting(e);

    for (uint32_t i = 0; i < e->n_args; i++)
        if (!is_safe_condition(e->args[i]))
            return false;
    return true;
}

/* Returns whether `rel` applies a table's policies, and can do so for all rows without an error. */
static bool is_safe_barrier(const struct rel *rel)
{
    const struct query *q = rel->query;
    if (rel->kind != REL_SUBQUERY || !rel->object || rel->object->relation->kind == RELKIND_VIEW)
        return false;
    if (!q->is_barrier || q->n_params || q->n_ctes || q->may_lock || q->reads_varying)
        return false;

    for (uint32_t i = 0; i < q->n_targets; i++)
        if (!may_speculate(q->targets[i].expr))
            return false;
    return is_safe_condition(q->where);
}

/* Collects the barriers in `j`, and returns whether it joins only tables and safe barriers. */
static bool find_barriers(const struct planner *p, const struct join_node *j, struct barriers *out)
{
    if (!j)
        return true;
    if (!j->is_leaf)
        return is_safe_condition(j->on) && find_barriers(p, j->left, out) &&
               find_barriers(p, j->right, out);

    struct rel *rel = p->b->rels[j->rel];
    if (++out->relation_count > RELATIONS_MAX)
        return false;
    if (rel->kind == REL_TABLE)
        return true;
    out->rels[out->count++] = rel;
    return is_safe_barrier(rel) && find_barriers(p, rel->query->from, out);
}

static bool has_suitable_relations(const struct planner *p, const struct query *q,
                                   struct barriers *out)
{
    uint32_t table_count = 0;
    if (has_tables_only(p, q->from, &table_count))
        return true;

    /* A policy that reads a setting must see the changes that the statement makes to it. */
    bool may_change_settings = p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES);
    return p->b->has_guards && !may_change_settings && find_barriers(p, q->from, out);
}

/* Plans `q` only for its cost. Planning pushes conditions into barriers, so it works on copies. */
static int plan_trial(struct planner *p, struct query *q, const struct barriers *barriers,
                      struct pnode **out, struct err *err)
{
    struct query *originals[RELATIONS_MAX];
    struct known *known = arena_array(p->arena, struct known, barriers->count);
    for (uint32_t i = 0; i < barriers->count; i++) {
        struct rel *rel = barriers->rels[i];
        known[i] = p->known[rel->number];
        originals[i] = rel->query;
        rel->query = arena_memdup(p->arena, rel->query, sizeof *rel->query);
    }

    int rc = plan_query(p, q, false, out, err);
    for (uint32_t i = 0; i < barriers->count; i++) {
        barriers->rels[i]->query = originals[i];
        p->known[barriers->rels[i]->number] = known[i];
    }
    return rc;
}

/* ---- the set ---- */

double subquery_cost_per_row(const struct pnode *each)
{
    return cost_of_part(each, 1) + START;
}

struct sub_link *exists_as_set(struct planner *p, const struct sub_link *link, double asked,
                               struct expr ***tests)
{
    struct query *q = link->query;
    struct keys k;
    struct barriers barriers = {0};
    if (link->kind != PLAN_SUB_EXISTS || !has_plain_shape(p, q, asked) ||
        !has_suitable_relations(p, q, &barriers) || !read_keys(p, q, &k))
        return NULL;
    struct sub_link *set = arena_memdup(p->arena, link, sizeof *link);
    set->kind = PLAN_SUB_IN;
    set->query = arena_new(p->arena, struct query);
    *set->query = (struct query){.from = q->from,
                                 .where = k.n_rest ? expr_and(p->arena, k.rest, k.n_rest) : NULL,
                                 .n_targets = k.n,
                                 .targets = k.values,
                                 .n_params = k.n,
                                 .params = q->params};
    /* Exclude rows with a NULL key. They never match, and the set would have to search them one by
     * one. */
    for (uint32_t i = 0; i < k.n; i++) {
        struct expr *has_key = expr_null_test(p->arena, k.values[i].expr, true);
        set->query->where = expr_both(p->arena, has_key, set->query->where);
    }
    struct pnode *each, *all;
    struct err ignored;
    if ((query_traits(p->b, set->query) &
         (EXPR_HAS_OUTER | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)) ||
        plan_trial(p, q, &barriers, &each, &ignored) ||
        plan_trial(p, set->query, &barriers, &all, &ignored))
        return NULL;
    if (all->rows > SET_ROWS_MAX && each->cost < BY_INDEX_US_MAX)
        return NULL;
    double runs = exprs_distinct(p, k.tests, k.n, asked);
    if (barriers.count && runs > BARRIER_RUNS_MAX)
        runs = BARRIER_RUNS_MAX;
    *tests = k.tests;
    if (k.needs_recheck && all->rows > runs / 4 && !OPTIMIZATION_IS_FORCED(hashed_exists))
        return NULL;
    return OPTIMIZATION_CHOOSES(hashed_exists, all->cost + all->rows * SET_ROW <
                                                   runs * subquery_cost_per_row(each))
               ? set
               : NULL;
}

bool exists_needs_recheck(struct planner *p, const struct sub_link *link)
{
    struct keys k;
    return !read_keys(p, link->query, &k) || k.needs_recheck;
}

struct expr *exists_answer(struct planner *p, struct expr *in)
{
    struct expr **terms = arena_array(p->arena, struct expr *, in->n_args + 1);
    for (uint32_t i = 0; i < in->n_args; i++)
        terms[i] = expr_null_test(p->arena, in->args[i], true);
    terms[in->n_args] = in;
    return expr_and(p->arena, terms, in->n_args + 1);
}
