/* join_side.h: tells from which side of a join an expression can be computed.
 *
 * Side 0 is the left side, and side 1 the right. A subquery cache counts as a join of its $outer
 * values with its rows.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_JOIN_SIDE_H
#define CAIRN_PLANNER_OPT_NODE_JOIN_SIDE_H

#include "planner/opt/node/opt.h"

/* An expression with one of these traits may not be evaluated more or less often. */
enum {
    JOIN_SIDE_OBSERVABLE =
        EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBPLAN | EXPR_HAS_SUBQUERY | EXPR_HAS_HOST
};

/* Returns the node that has the columns of a side, or NULL if the side has no columns. */
static inline const struct pnode *join_side_input(const struct pnode *join, int side)
{
    return join->kind == PLAN_OP_KEPT && !side ? NULL : join->child[side];
}

/* Returns whether `e` reads nothing from the other side. */
bool join_side_suffices(const struct pnode *join, int side, const struct expr *e);
/* Returns whether `e` reads something from this side, and nothing from the other. */
bool join_side_computes(const struct pnode *join, int side, const struct expr *e);

#endif
