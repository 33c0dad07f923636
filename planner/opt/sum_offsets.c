/* sum_offsets.c: moves a small constant out of the sum of a smallint column. */
#include "planner/opt/sum_offsets.h"

#include "base/config/optimization.h"
#include "types/func/func_oid.h"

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
    if (e->op != EXPR_AGG || e->func != FN_SUM_INT4 || e->agg->distinct || e->agg->filter ||
        e->agg->n_order || e->args[0]->op != EXPR_FUNC)
        return e;
    uint32_t func = e->args[0]->func;
    if (func != FN_INT24PL && func != FN_INT42PL && func != FN_INT24MI)
        return e;
    struct expr *column = e->args[0]->args[func == FN_INT42PL];
    const struct expr *constant = e->args[0]->args[func != FN_INT42PL];
    if (column->op != EXPR_COLUMN || constant->op != EXPR_CONST || constant->value.null ||
        constant->value.u.i32 < INT16_MIN || constant->value.u.i32 > INT16_MAX)
        return e;
    struct expr *product, *sum;
    if (resolve_oper_name(p->b, "*", expr_const_int(p->arena, TYPE_INT8, constant->value.u.i32),
                          with_argument(p, e, FN_COUNT_ANY, column), NULL, &product, err) ||
        resolve_oper_name(p->b, func == FN_INT24MI ? "-" : "+",
                          with_argument(p, e, FN_SUM_INT2, column), product, NULL, &sum, err))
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
