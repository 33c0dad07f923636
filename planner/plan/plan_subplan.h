/* plan_subplan.h: what the executor needs to know to keep a subquery's value.
 *
 * A subquery that does not read the current row runs when its value is first needed, and again only
 * after one of its inputs has changed (planner/README.md). A set of inputs is a bit mask. In a
 * large statement, several inputs share a bit, which can cause an extra run but never an
 * outdated value.
 */
#ifndef CAIRN_PLANNER_PLAN_PLAN_SUBPLAN_H
#define CAIRN_PLANNER_PLAN_PLAN_SUBPLAN_H

#include "planner/plan/plan.h"

enum plan_input_kind {
    PLAN_INPUT_OUTER,         /* A value from the row of an enclosing query. */
    PLAN_INPUT_WITH,          /* The rows of a WITH query. */
    PLAN_INPUT_WORKING_TABLE, /* The rows of the previous iteration of a recursive query. */
    PLAN_INPUT_KINDS,
};

static inline uint64_t plan_input(enum plan_input_kind kind, uint32_t slot)
{
    return UINT64_C(1) << (slot * PLAN_INPUT_KINDS + kind) % 64;
}

/* Every entry of plan_header.subplans has this form. */
struct plan_subplan_entry {
    struct plan_subplan subplan;
    uint64_t inputs; /* The inputs whose change outdates the value. */
    /* The outer values that the caller computes from its row, as opposed to those that it passes on
     * from further out. If there are none, the subplan is row-independent. */
    uint64_t row_inputs;
};

/* The entry of any other kind than PLAN_SUB_GROUPED. Only the gateway reads its further fields,
 * so they are not serialized. */
struct plan_subplan_counted {
    struct plan_subplan_entry entry;
    float asked_est;      /* The rows that ask for its value, or 0 if no expression calls it. */
    uint32_t first_inner; /* The subplans from this number up to its own are inside it. */
    uint32_t is_per_run;  /* Its value lasts for one run of the operator `owner`. */
    uint32_t owner;       /* That operator's id plus 1. */
};

/* The entry of a PLAN_SUB_GROUPED. Its plan runs only on the gateway, and reads two spools:
 *
 *     subplan.slot        the outer rows: their arguments, and their number as an int4
 *     subplan.slot + 1    each cached row of an outer row's key, followed by that outer row
 *
 * Each row of the result has the columns of the ordinary plan, and the number of its outer row as
 * the last column. */
struct plan_subplan_grouped {
    struct plan_subplan_entry entry;
    struct plan_list keys; /* The programs that compute the cache's keys from the outer rows. */
};

static inline const struct plan_subplan_entry *
plan_subplan_entry(const struct plan_subplan *subplan)
{
    return (const void *)subplan;
}

/* Returns the id plus 1 of the operator whose rewind outdates the subplan's value, or 0. Only the
 * gateway may call this. */
static inline uint32_t plan_subplan_owner(const struct plan_subplan *subplan)
{
    const struct plan_subplan_counted *counted = (const void *)subplan;
    return subplan->kind == PLAN_SUB_SCALAR ? counted->owner : 0;
}

#endif
