/* join_operands.c: replaces the one-sided operands of a join's condition by calls. */
#include "planner/opt/node/join_operands.h"

#include "base/config/optimization.h"
#include "planner/opt/node/join_side.h"
#include "types/func/func_oid.h"

/* Looking up a kept value costs about as much as WEIGHT_MIN simple operators. */
enum { DEPTH_MAX = 24, WEIGHT_MIN = 4 };

struct separation {
    struct planner *p;
    const struct pnode *join;
    struct join_operands *found;
};

static bool is_machine_value(const struct expr *e)
{
    return type_is_integer(e->type) || e->type == TYPE_FLOAT4 || e->type == TYPE_FLOAT8 ||
           e->type == TYPE_BOOL || e->type == TYPE_DATE;
}

static bool is_simple_call(const struct expr *e)
{
    if (e->oper && oper_strategy(e->oper) != STRATEGY_NONE)
        return true;
    bool is_cast = e->form == EXPR_FORM_EXPLICIT_CAST || e->form == EXPR_FORM_IMPLICIT_CAST;
    bool is_simple = (e->oper || is_cast) && is_machine_value(e);
    for (uint32_t i = 0; i < e->n_args; i++)
        is_simple &= is_machine_value(e->args[i]);
    return is_simple;
}

struct weighing {
    const struct pnode *input;
    uint32_t weight;
};

static bool add_weight(const struct expr *e, void *ctx, bool *stop)
{
    struct weighing *w = ctx;
    if (!e->n_args || node_find(w->input, e) >= 0)
        return false;
    bool is_free = e->op == EXPR_RELABEL || e->op == EXPR_AND || e->op == EXPR_OR ||
                   e->op == EXPR_NOT || e->op == EXPR_IS_NULL;
    bool is_simple = e->op == EXPR_COALESCE || (e->op == EXPR_FUNC && is_simple_call(e));
    w->weight += is_free ? 0 : is_simple ? 1 : WEIGHT_MIN;
    *stop = w->weight >= WEIGHT_MIN;
    return true;
}

static bool is_bound_value(const struct expr *e)
{
    return e->op == EXPR_BOUND;
}

/* Returns whether `e`, which reads only `side`, can be computed apart and is worth keeping. */
static bool is_operand(const struct separation *s, int side, const struct expr *e, bool is_in_let)
{
    if ((expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_WAITS)) || e->op == EXPR_ROW ||
        (is_in_let && expr_contains(e, is_bound_value)))
        return false;
    struct weighing weighing = {s->join->child[side]};
    expr_walk(e, add_weight, &weighing);
    return weighing.weight >= WEIGHT_MIN;
}

/* Returns the call that replaces `e`, or `e` itself if there are too many operands. */
static struct expr *call_operand(struct separation *s, int side, struct expr *e)
{
    struct join_operands *found = s->found;
    uint32_t index = 0;
    while (index < found->count && !expr_equal(found->items[index], e))
        index++;
    if (index == PLAN_JOIN_OPERANDS_MAX)
        return e;
    if (index == found->count) {
        found->items[found->count++] = e;
        found->right_mask |= (uint32_t)side << index;
    }

    struct expr *call = expr_new(s->p->arena, EXPR_SUBPLAN, e->type, e->typmod, 1);
    call->index = index;
    call->collation = e->collation;
    call->args[0] = expr_const_bool(s->p->arena, true);
    return call;
}

/* ILIKE compares in lower case. As a LIKE, it has the two conversions as operands. */
static struct expr *expose_case_folding(struct planner *p, struct expr *e)
{
    if (e->op != EXPR_FUNC || (e->func != FN_TEXTICLIKE && e->func != FN_TEXTICNLIKE))
        return e;
    struct expr *lowered[] = {expr_call(p->arena, FN_LOWER_TEXT, TYPE_TEXT, &e->args[0], 1),
                              expr_call(p->arena, FN_LOWER_TEXT, TYPE_TEXT, &e->args[1], 1)};
    return expr_call(p->arena, func_info(e->func)->counterpart, TYPE_BOOL, lowered, 2);
}

/* Returns `e` with its largest one-sided parts replaced. */
static struct expr *separate(struct separation *s, struct expr *e, uint32_t depth, bool is_in_let)
{
    if (!e->n_args || depth == DEPTH_MAX || node_find(s->join->child[0], e) >= 0 ||
        node_find(s->join->child[1], e) >= 0 ||
        !(expr_traits(e) & (EXPR_HAS_COLUMN | EXPR_HAS_AGG)))
        return e;
    for (int side = 0; side < 2; side++)
        if (join_side_computes(s->join, side, e) && is_operand(s, side, e, is_in_let))
            return call_operand(s, side, e);

    struct expr *copy = expr_clone(s->p->arena, expose_case_folding(s->p, e));
    for (uint32_t i = 0; i < copy->n_args; i++)
        copy->args[i] = separate(s, copy->args[i], depth + 1, is_in_let || e->op == EXPR_LET);
    return copy;
}

/* A second copy of a subquery would have its own results, and a setting must not change. */
static bool may_separate(const struct planner *p, const struct pnode *join)
{
    uint32_t traits = 0;
    for (uint32_t i = 0; i < join->n_terms; i++)
        traits |= expr_traits(join->terms[i]);
    return join->n_terms && !join->null_aware && !(traits & EXPR_HAS_SUBQUERY) &&
           !(p->statement_traits & (EXPR_SETS_SETTING | EXPR_SEES_WRITES)) &&
           OPTIMIZATION(join_operand_pairs) != OPTIMIZATION_NEVER;
}

bool join_operands_find(struct planner *p, const struct pnode *join, struct join_operands *out)
{
    if (!may_separate(p, join))
        return false;
    struct separation s = {p, join, out};
    *out = (struct join_operands){.terms = order_terms(p, join->terms, join->n_terms)};
    for (uint32_t i = 0; i < join->n_terms; i++)
        out->terms[i] = separate(&s, out->terms[i], 0, false);
    return out->count > 0;
}
