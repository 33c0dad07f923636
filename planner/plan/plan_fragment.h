/* plan_fragment.h: the link from a fragment to the exchange that reads it. */
#ifndef CAIRN_PLANNER_PLAN_PLAN_FRAGMENT_H
#define CAIRN_PLANNER_PLAN_PLAN_FRAGMENT_H

#include "planner/plan/plan_op.h"

/* Every fragment except the root has this form. */
struct plan_child_fragment {
    struct plan_fragment fragment;
    plan_off exchange;
    uint16_t is_on_demand; /* It is a broadcast of one value that waits until a reader asks. */
    uint8_t division;      /* An enum kv_division. */
    uint8_t has_bounds;    /* The scan that places it reads only some key ranges. */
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

#endif
