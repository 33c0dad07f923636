/* plan_foreign.h: the operator that reads a foreign table. It runs only on the session's node. */
#ifndef CAIRN_PLANNER_PLAN_PLAN_FOREIGN_H
#define CAIRN_PLANNER_PLAN_PLAN_FOREIGN_H

#include "planner/plan/plan.h"

struct plan_foreign_scan {
    struct plan_op op;
    uint32_t table_oid;
    uint32_t role; /* The role whose user mapping applies, or 0 for the current user. */
    plan_off query;
    /* The attnum of each output column. The query returns those that are not 0, in this order, and
     * the others are null. */
    struct plan_list attnums;
    struct plan_list params, param_types; /* The programs of the query's parameters. */
};

#endif
