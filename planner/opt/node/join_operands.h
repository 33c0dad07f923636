/* join_operands.h: separates the operands of a join's condition that read only one side, so that
 * the join can compute them once for each row (executor/op/join_condition.h). */
#ifndef CAIRN_PLANNER_OPT_NODE_JOIN_OPERANDS_H
#define CAIRN_PLANNER_OPT_NODE_JOIN_OPERANDS_H

#include "planner/opt/node/opt.h"

struct join_operands {
    /* The join's terms in their order of evaluation, with calls in place of the operands. */
    struct expr **terms;
    struct expr *items[PLAN_JOIN_OPERANDS_MAX];
    uint32_t count;
    uint32_t right_mask; /* Bit i is set if operand i reads the right side. */
};

/* Returns false if the hash join or nested loop has no operand that is worth keeping. */
bool join_operands_find(struct planner *p, const struct pnode *join, struct join_operands *out);

#endif
