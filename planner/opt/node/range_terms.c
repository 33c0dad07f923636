/* range_terms.c: chooses the bounds of a range join. */
#include "planner/opt/node/range_terms.h"

#include "base/config/optimization.h"
#include "planner/opt/node/box_terms.h"

/* An expression with one of these traits may not be evaluated more or less often. */
enum {
    OBSERVABLE =
        EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBPLAN | EXPR_HAS_SUBQUERY | EXPR_HAS_HOST
};

static bool have_common_order(uint32_t a, uint32_t b)
{
    switch (a) {
    case TYPE_DATE:
    case TYPE_TIME:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
    case TYPE_FLOAT4:
    case TYPE_FLOAT8:
    case TYPE_NUMERIC:
    case TYPE_TEXT:
    case TYPE_INET:
        return a == b;
    default:
        return type_is_integer(a) && type_is_integer(b);
    }
}

struct side_check {
    const struct pnode *child;
    bool reads_other;
};

static bool find_other_input(const struct expr *e, void *ctx, bool *stop)
{
    struct side_check *check = ctx;
    if (node_find(check->child, e) >= 0)
        return false;
    check->reads_other = *stop = e->op == EXPR_COLUMN;
    return true;
}

static bool reads_only_child(const struct pnode *child, const struct expr *e)
{
    struct side_check check = {child};
    expr_walk(e, find_other_input, &check);
    return !check.reads_other;
}

static bool is_computed_from(const struct pnode *child, const struct expr *e)
{
    return reads_only_child(child, e) && (expr_traits(e) & EXPR_HAS_COLUMN);
}

/* Like an index search, a join by boxes evaluates no condition for shapes that are far apart. */
static bool take_boxes(const struct pnode *join, struct expr *term, struct range_join *out)
{
    struct box_term box;
    if (!box_term_read(term, &box) || (expr_traits(term) & (OBSERVABLE & ~EXPR_WAITS)))
        return false;
    int right = !is_computed_from(join->child[1], box.shapes[0]);
    int side = box.distance && !reads_only_child(join->child[0], box.distance);
    if (!is_computed_from(join->child[1], box.shapes[right]) ||
        !is_computed_from(join->child[0], box.shapes[!right]) ||
        (side && !reads_only_child(join->child[1], box.distance)))
        return false;
    *out = (struct range_join){{term}, {{box.shapes[!right], box.shapes[right]}}, true};
    out->operands[1][side] = box.distance;
    return true;
}

/* Takes the term if it is a bound that `out` still lacks. */
static bool take_bound(const struct pnode *join, struct expr *term, struct range_join *out)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        !have_common_order(term->args[0]->type, term->args[1]->type))
        return false;
    enum opclass_strategy strategy = oper_strategy(term->oper);
    int right = !is_computed_from(join->child[1], term->args[0]);
    int bound = (strategy == STRATEGY_GE || strategy == STRATEGY_GT) != right;
    if (strategy == STRATEGY_NONE || strategy == STRATEGY_EQ || out->terms[bound] ||
        !is_computed_from(join->child[1], term->args[right]) ||
        !is_computed_from(join->child[0], term->args[!right]))
        return false;
    out->terms[bound] = term;
    out->operands[bound][0] = term->args[!right];
    out->operands[bound][1] = term->args[right];
    return true;
}

bool range_join_find(struct planner *p, const struct pnode *join, struct range_join *out)
{
    *out = (struct range_join){0};
    if (join->kind != PLAN_OP_NESTED_JOIN || !join->n_terms || join->null_aware ||
        join->join_type == PLAN_JOIN_FULL || (p->statement_traits & EXPR_SETS_SETTING) ||
        OPTIMIZATION(range_join_rows) == OPTIMIZATION_NEVER)
        return false;
    for (uint32_t i = 0; i < join->n_terms; i++)
        if (take_boxes(join, join->terms[i], out))
            return true;
    if (join->n_terms < 2)
        return false;
    struct expr **terms = order_terms(p, join->terms, join->n_terms);
    for (uint32_t i = 0; i < join->n_terms; i++) {
        /* The terms before the bounds will not see the skipped pairs, which must hide no error. */
        uint32_t traits = expr_traits(terms[i]);
        if ((traits & OBSERVABLE) || (!take_bound(join, terms[i], out) && (traits & EXPR_FALLIBLE)))
            return false;
        if (out->terms[0] && out->terms[1])
            return true;
    }
    return false;
}
