/* sum_offsets.c: moves a small constant out of the sum of a smallint column. */
#include "planner/opt/sum_offsets.h"

#include "base/config/optimization.h"

/* The OIDs of the functions in func.def. */
enum {
    SMALLINT_PLUS_INTEGER = 178,
    INTEGER_PLUS_SMALLINT = 179,
    SMALLINT_MINUS_INTEGER = 182,
    SUM_OF_INTEGER = 2108,
    SUM_OF_SMALLINT = 2109,
    COUNT_OF_VALUES = 2147,
};

static struct expr *with_argument(struct planner *p, const struct expr *call, uint32_t func,
                                  struct expr *argument)
{
    struct expr *copy = expr_clone(p->arena, call);
    copy->func = func;
    copy->args[0] = argument;
    return copy;
}

static struct expr *factor_sum(struct expr *e, void *ctx, struct err *err)
{
    struct planner *p = ctx;
    if (e->op != EXPR_AGG || e->func != SUM_OF_INTEGER || e->agg->distinct || e->agg->filter ||
        e->agg->n_order || e->args[0]->op != EXPR_FUNC)
        return e;
    uint32_t func = e->args[0]->func;
    if (func != SMALLINT_PLUS_INTEGER && func != INTEGER_PLUS_SMALLINT &&
        func != SMALLINT_MINUS_INTEGER)
        return e;
    struct expr *column = e->args[0]->args[func == INTEGER_PLUS_SMALLINT];
    const struct expr *constant = e->args[0]->args[func != INTEGER_PLUS_SMALLINT];
    if (column->op != EXPR_COLUMN || constant->op != EXPR_CONST || constant->value.null ||
        constant->value.u.i32 < INT16_MIN || constant->value.u.i32 > INT16_MAX)
        return e;
    struct datum offset = datum_i64(constant->value.u.i32);
    struct expr *product, *sum;
    if (resolve_oper_name(p->b, "*", expr_const(p->arena, TYPE_INT8, -1, &offset),
                          with_argument(p, e, COUNT_OF_VALUES, column), NULL, &product, err) ||
        resolve_oper_name(p->b, func == SMALLINT_MINUS_INTEGER ? "-" : "+",
                          with_argument(p, e, SUM_OF_SMALLINT, column), product, NULL, &sum, err))
        return NULL;
    return sum;
}

int factor_sum_offsets(struct planner *p, struct query *q, struct err *err)
{
    for (uint32_t i = 0; OPTIMIZATION(sum_offset_factoring) && i < q->n_targets; i++)
        if (expr_rewrite(p->arena, q->targets[i].expr, factor_sum, p, &q->targets[i].expr, err))
            return err->code;
    return 0;
}
