/* plan_fragment.h: the link from a fragment to the exchange that reads it. */
#ifndef CAIRN_PLANNER_PLAN_PLAN_FRAGMENT_H
#define CAIRN_PLANNER_PLAN_PLAN_FRAGMENT_H

#include "planner/plan/plan_op.h"

/* Every fragment except the root has this form. */
struct plan_child_fragment {
    struct plan_fragment fragment;
    plan_off exchange;
    uint8_t is_on_demand;   /* It is a broadcast of one value that waits until a reader asks. */
    uint8_t reads_settings; /* Its rows stream from an expression that may read a setting. */
    uint8_t division;       /* An enum kv_division. */
    uint8_t has_bounds;     /* The scan that places it reads only some key ranges. */
    /* It only scans and filters, and no two of its rows have equal merge keys. */
    uint8_t has_unique_order;
};

/* Returns the exchange that reads a fragment, or NULL for the root fragment. */
static inline const struct plan_exchange *plan_exchange_of(const struct plan *plan, uint32_t number)
{
    if (!number)
        return NULL;
    plan_off at = plan_list_get(plan, plan_head(plan)->fragments, number);
    return plan_at(plan, plan_at(plan, at, struct plan_child_fragment)->exchange,
                   struct plan_exchange);
}

static inline const struct plan_child_fragment *plan_child_of(const struct plan *plan,
                                                              const struct plan_exchange *exchange)
{
    plan_off at = plan_list_get(plan, plan_head(plan)->fragments, exchange->fragment);
    return plan_at(plan, at, struct plan_child_fragment);
}

static inline bool plan_is_on_demand(const struct plan *plan, const struct plan_exchange *exchange)
{
    return plan_child_of(plan, exchange)->is_on_demand;
}

/* Returns whether `op` is an exchange whose rows stream from an expression that may read a setting.
 */
static inline bool plan_exchange_reads_settings(const struct plan *plan, const struct plan_op *op)
{
    return op->kind == PLAN_OP_EXCHANGE &&
           plan_child_of(plan, (const struct plan_exchange *)op)->reads_settings;
}

/* Returns whether a subplan is a gateway value that may depend on a setting. Unlike a subquery, it
 * is computed again when a cursor is resumed. */
static inline bool plan_is_setting_value(const struct plan *plan, const struct plan_subplan *sub)
{
    const struct plan_op *root = plan_at(plan, sub->root, struct plan_op);
    return plan_exchange_reads_settings(plan, root) &&
           ((const struct plan_exchange *)root)->exchange == PLAN_EXCHANGE_BROADCAST;
}

#endif
