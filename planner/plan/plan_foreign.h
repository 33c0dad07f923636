/* plan_foreign.h: the operator that reads a foreign table. It runs only on the session's node. */
#ifndef CAIRN_PLANNER_PLAN_PLAN_FOREIGN_H
#define CAIRN_PLANNER_PLAN_PLAN_FOREIGN_H

#include "planner/plan/plan.h"

/* This attnum stands for a column of a join or an aggregate that the server computes. */
enum { PLAN_FOREIGN_COMPUTED = INT32_MIN };

struct plan_foreign_scan {
    struct plan_op op;
    uint32_t table_oid; /* For a join, this is its first table. */
    uint32_t role;      /* The role whose user mapping applies, or 0 for the current user. */
    plan_off query;
    /* The attnum of each output column. The query returns them in this order, except for 0, which
     * is a null, and CATALOG_ROWID, which is a constant. */
    struct plan_list attnums;
    struct plan_list params, param_types; /* The programs of the query's parameters. */
};

#endif
