/* join_side.c: finds the inputs of an expression among the columns of one side of a join. */
#include "planner/opt/node/join_side.h"

struct side_check {
    const struct pnode *join;
    int side;
    bool reads_own, reads_other;
};

static bool find_inputs(const struct expr *e, void *ctx, bool *stop)
{
    struct side_check *check = ctx;
    const struct pnode *input = join_side_input(check->join, check->side);
    if (e->op == EXPR_CONST || e->op == EXPR_PARAM)
        return false;
    if (input ? node_find(input, e) >= 0 : e->op == EXPR_OUTER) {
        check->reads_own = true;
        return false;
    }

    bool is_column = e->op == EXPR_COLUMN || e->op == EXPR_AGG || e->op == EXPR_WINDOW ||
                     e->op == EXPR_GROUPING || e->op == EXPR_SRF;
    check->reads_other = *stop =
        is_column || (e->op == EXPR_OUTER && check->join->kind == PLAN_OP_KEPT);
    return true;
}

bool join_side_suffices(const struct pnode *join, int side, const struct expr *e)
{
    struct side_check check = {join, side};
    expr_walk(e, find_inputs, &check);
    return !check.reads_other;
}

bool join_side_computes(const struct pnode *join, int side, const struct expr *e)
{
    struct side_check check = {join, side};
    expr_walk(e, find_inputs, &check);
    return check.reads_own && !check.reads_other;
}
