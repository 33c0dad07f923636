/* birth_order.h: chooses the scans that return their rows in the order of insertion.
 *
 * PostgreSQL promises no order, but programs rely on the one that its heap gives to a few rows.
 * Joins, sorts and aggregates keep the order of their input, so only the scans need it. A scan gets
 * it where the result can show it and the cost is small (docs/internals/row-stamps.md). The choice
 * is made on the finished plan, and changes none of its operators.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_BIRTH_ORDER_H
#define CAIRN_PLANNER_OPT_EMIT_BIRTH_ORDER_H

#include "planner/opt/node/opt.h"

/* The planner's form of struct plan_birth_order. */
struct pbirth_order {
    const struct pnode *node;
    uint32_t rows_max;
    int32_t attnum; /* The column to sort by. */
    int32_t column; /* Its position among the outputs, or -1. */
    uint32_t *ties;
    uint32_t tie_count;
};

/* What the consumer of an operator can tell about its rows. */
enum row_interest : uint8_t { INTEREST_COUNT, INTEREST_VALUES, INTEREST_ORDER };

/* Marks the scans below `root`. A copy of a marked node is not marked. */
void birth_order_choose(struct planner *p, struct pnode *root, enum row_interest interest);

static inline bool birth_order_is_chosen(const struct planner *p, const struct pnode *n)
{
    return n->by_birth && n->by_birth->node == n && !p->in_fragment;
}

#endif
