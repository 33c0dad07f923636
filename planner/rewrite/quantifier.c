/* quantifier.c: rewrites correlated ANY, ALL and NOT IN as tests for a row. */
#include "planner/rewrite/quantifier.h"

#include "base/config/optimization.h"

enum { ROW_TRAITS = EXPR_HAS_COLUMN | EXPR_HAS_OUTER };

/* Returns whether a condition on the comparison may join WHERE. */
static bool compares_each_row(const struct query *q)
{
    return q->from && q->n_targets == 1 && !q->set && !q->has_agg && !q->has_window &&
           !q->has_srf && !q->distinct && !q->limit && !q->offset && !q->n_ctes && !q->locks &&
           !q->is_barrier && !q->reads_varying;
}

static bool is_correlated_equality(const struct expr *e)
{
    if (e->op != EXPR_FUNC || !e->oper || e->n_args != 2 || oper_strategy(e->oper) != STRATEGY_EQ)
        return false;

    uint32_t left = expr_traits(e->args[0]) & ROW_TRAITS;
    uint32_t right = expr_traits(e->args[1]) & ROW_TRAITS;
    return left && right && (left ^ right) == ROW_TRAITS;
}

static bool has_key(struct planner *p, struct expr *condition)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(p->arena, condition, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++)
        if (is_correlated_equality(terms[i]))
            return true;
    return false;
}

static bool has_inner_key(struct planner *p, const struct join_node *j)
{
    if (!j || j->is_leaf || j->type != PLAN_JOIN_INNER)
        return false;
    return has_key(p, j->on) || has_inner_key(p, j->left) || has_inner_key(p, j->right);
}

/* Returns the condition for the rows that decide the result. */
static struct expr *make_witness(struct planner *p, struct expr *comparison, bool is_all,
                                 bool is_negated)
{
    if (!is_all && !is_negated)
        return comparison;

    struct expr *test = expr_new(p->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
    test->args[0] = comparison;
    test->sub = !is_all ? EXPR_IS_NOT_FALSE : is_negated ? EXPR_IS_FALSE : EXPR_IS_NOT_TRUE;
    return test;
}

int rewrite_quantifier(struct planner *p, struct expr **term, struct err *err)
{
    enum { KEPT_TRAITS = EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_WAITS };
    bool is_negated = (*term)->op == EXPR_NOT;
    const struct expr *e = is_negated ? (*term)->args[0] : *term;
    if (e->op != EXPR_SUBQUERY || !OPTIMIZATION(quantifier_unnesting))
        return 0;

    const struct sub_link *link = e->extra;
    bool is_all = link->kind == PLAN_SUB_ALL;
    bool is_semi_join = link->is_in && !is_all && !is_negated;
    if ((!is_all && link->kind != PLAN_SUB_ANY) || is_semi_join || link->is_shared)
        return 0;
    if (rewrite_query(p, link->query, err))
        return err->code;

    struct query *q = link->query;
    if (!compares_each_row(q) || !(has_key(p, q->where) || has_inner_key(p, q->from)))
        return 0;
    uint32_t traits = query_traits(p->b, q);
    for (uint32_t i = 0; i < e->n_args; i++)
        traits |= expr_traits(e->args[i]);
    if (traits & KEPT_TRAITS)
        return 0;

    struct query *rows = arena_memdup(p->arena, q, sizeof *q);
    rows->where =
        expr_both(p->arena, q->where, make_witness(p, q->targets->expr, is_all, is_negated));
    rows->n_sort = 0;
    rows->targets = arena_new(p->arena, struct target);
    *rows->targets = (struct target){.expr = expr_const_bool(p->arena, true), .name = "exists"};

    struct sub_link *exists_link = arena_new(p->arena, struct sub_link);
    *exists_link = (struct sub_link){.kind = PLAN_SUB_EXISTS, .query = rows};
    struct expr *exists = expr_clone(p->arena, e);
    exists->extra = exists_link;
    *term = is_all != is_negated ? expr_not(p->arena, exists) : exists;
    return 0;
}
