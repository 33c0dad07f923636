/* limit_having.c: judges whether a HAVING clause lets an ordinary group pass. */
#include <math.h>

#include "planner/opt/limit_int.h"
#include "planner/opt/node/estimate.h"
#include "types/func/func_trait.h"

/* A condition is common if this share of the groups is expected to pass it. */
#define COMMON_SHARE 0.2

/* A comparison of an aggregate call, which is argument number `side`, with a constant. */
struct call_test {
    struct planner *p;
    struct expr *term;
    const struct expr *call;
    uint32_t side;
};

/* Returns the share of the rows that pass the test if `value` replaces its call, or 0. */
static double estimate_share(const struct call_test *test, struct expr *value)
{
    struct planner *p = test->p;
    struct expr *args[2] = {test->term->args[0], test->term->args[1]}, *term;
    struct err ignored;
    args[test->side] = value;
    if (resolve_oper_name(p->b, oper_info(test->term->oper)->name, args[0], args[1], NULL, &term,
                          &ignored) ||
        expr_fold(p->arena, term, p->opt->env, false, &term, &ignored))
        return 0;
    return term_selectivity(p, term);
}

static double estimate_count_share(const struct call_test *test, double group_rows)
{
    /* The sizes of groups vary, and their estimate is often too low. */
    struct expr *small = limit_constant(test->p, (int64_t)ceil(group_rows / 2));
    struct expr *large = limit_constant(test->p, (int64_t)(2 * group_rows + 1));
    return fmax(estimate_share(test, small), estimate_share(test, large));
}

/* Returns the share of the groups that pass, or 0 if statistics cannot tell. */
static double estimate_groups_share(const struct call_test *test, double group_rows)
{
    struct planner *p = test->p;
    struct column_facts facts;
    struct err ignored;
    if (test->call->agg->filter)
        return 0;
    if (func_has_trait(test->call->func, TRAIT_COUNT))
        return estimate_count_share(test, group_rows);
    struct expr *value = test->call->n_args == 1 ? test->call->args[0] : NULL;
    if (!value || !column_facts_of(p, value, &facts))
        return 0;
    if (func_has_trait(test->call->func, TRAIT_SUM) &&
        resolve_oper_name(p->b, "*", value, limit_constant(p, (int64_t)ceil(group_rows)), NULL,
                          &value, &ignored))
        return 0;
    if (func_has_trait(test->call->func, TRAIT_SUM | TRAIT_AVG))
        return estimate_share(test, value);
    if (!func_has_trait(test->call->func, TRAIT_MIN | TRAIT_MAX))
        return 0;
    enum opclass_strategy strategy = oper_strategy(test->term->oper);
    bool is_lower_bound = (strategy == STRATEGY_GT || strategy == STRATEGY_GE) == (test->side == 0);
    double share = estimate_share(test, value);
    return is_lower_bound == func_has_trait(test->call->func, TRAIT_MAX)
               ? 1 - pow(1 - share, group_rows)
               : pow(share, group_rows);
}

static bool is_common(struct planner *p, struct expr *term, double group_rows)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2)
        return false;
    for (uint32_t side = 0; side < 2; side++) {
        struct call_test test = {p, term, term->args[side], side};
        if (test.call->op == EXPR_AGG &&
            !(expr_traits(term->args[1 - side]) & ~(uint32_t)EXPR_FALLIBLE))
            return estimate_groups_share(&test, group_rows) >= COMMON_SHARE;
    }
    return false;
}

bool limit_having_is_common(const struct limited *l, double group_rows)
{
    struct expr **terms = NULL;
    uint32_t count = 0, capacity = 0;
    split_terms(l->p->arena, l->q->having, &terms, &count, &capacity);
    for (uint32_t i = 0; i < count; i++)
        if (!is_common(l->p, terms[i], fmin(group_rows, INT32_MAX)))
            return false;
    return true;
}
