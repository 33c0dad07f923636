/* hashed_exists.c: an EXISTS that no join stands for (under OR, among the targets, in a FILTER) and
 * that many rows ask: where equalities are all it says of the outer row, its keys are made into a
 * set once. Where it says more, a small set still spares most rows the question. */
#include "planner/opt/hashed_exists.h"

#include "base/config/optimization.h"

enum {
    SET_ROWS_MAX = 2000000, /* a few hundred megabytes, which cannot go to disk */
    BY_INDEX_US_MAX = 1000, /* of a key's rows; what takes longer reads the whole table */
};

/* Microseconds, for a row put into the set or asked of it. */
#define SET_ROW 0.06
/* And for the start of an inner plan: parameters, rewinding, the remembered answer. */
#define START 1.5

struct keys {
    struct expr **tests; /* in the caller's terms */
    struct target *values;
    uint32_t n;
    struct expr **rest;
    uint32_t n_rest;
    bool says_more; /* than the keys and the rest */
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
        /* The set is made of rows that nobody might have asked for: none of them may fail. */
        uint32_t traits = expr_traits(terms[i]);
        if (traits & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
            return false;
        if (!(traits & (EXPR_HAS_OUTER | EXPR_FALLIBLE)))
            k->rest[k->n_rest++] = terms[i];
        else if ((traits & EXPR_FALLIBLE) || !read_key(p, q, terms[i], k))
            k->says_more = true;
    }
    return k->n && k->n <= q->n_params;
}

bool may_answer_for_all(const struct planner *p, const struct query *q, double asked)
{
    uint32_t n_tables = 0;
    return asked >= OPTIMIZATION(subquery_set_rows) && p->opt->unnest && q->n_params && !q->set &&
           !q->has_agg && !q->has_window && !q->has_srf && !q->limit && !q->offset && !q->n_ctes &&
           !q->locks && !q->reads_varying && q->from && has_tables_only(p, q->from, &n_tables);
}

double cost_of_asking(const struct pnode *each)
{
    return cost_of_part(each, 1) + START;
}

struct sub_link *exists_as_set(struct planner *p, const struct sub_link *link, double asked,
                               struct expr ***tests)
{
    struct query *q = link->query;
    struct keys k;
    if (link->kind != PLAN_SUB_EXISTS || !may_answer_for_all(p, q, asked) || !read_keys(p, q, &k))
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
    /* Rows with a null key are nobody's partners; in the set they would be searched one by one. */
    for (uint32_t i = 0; i < k.n; i++) {
        struct expr *both[2] = {expr_new(p->arena, EXPR_IS_NULL, TYPE_BOOL, -1, 1),
                                set->query->where};
        both[0]->sub = 1;
        both[0]->args[0] = k.values[i].expr;
        set->query->where = expr_and(p->arena, both, both[1] ? 2 : 1);
    }
    struct pnode *each, *all;
    struct err ignored;
    if ((query_traits(p->b, set->query) &
         (EXPR_HAS_OUTER | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)) ||
        plan_query(p, q, false, &each, &ignored) ||
        plan_query(p, set->query, false, &all, &ignored))
        return NULL;
    if (all->rows > SET_ROWS_MAX && each->cost < BY_INDEX_US_MAX)
        return NULL;
    double runs = exprs_distinct(p, k.tests, k.n, asked);
    *tests = k.tests;
    if (k.says_more && all->rows > runs / 4 && !OPTIMIZATION_IS_FORCED(hashed_exists))
        return NULL;
    return OPTIMIZATION_CHOOSES(hashed_exists,
                                all->cost + all->rows * SET_ROW < runs * cost_of_asking(each))
               ? set
               : NULL;
}

bool exists_says_more(struct planner *p, const struct sub_link *link)
{
    struct keys k;
    return !read_keys(p, link->query, &k) || k.says_more;
}

struct expr *exists_answer(struct planner *p, struct expr *in)
{
    struct expr **terms = arena_array(p->arena, struct expr *, in->n_args + 1);
    for (uint32_t i = 0; i < in->n_args; i++) {
        terms[i] = expr_new(p->arena, EXPR_IS_NULL, TYPE_BOOL, -1, 1);
        terms[i]->sub = 1;
        terms[i]->args[0] = in->args[i];
    }
    terms[in->n_args] = in;
    return expr_and(p->arena, terms, in->n_args + 1);
}
