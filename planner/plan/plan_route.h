/* plan_route.h: the operator that hands rows to the writers of their partitions. At the gateway
 * only.
 *
 * The child's column `oid` names a way for each row. Rows of one way are put into spool `slot`, and
 * its writer, a tree that reads that spool, runs to its end and is rewound for the next ones. The
 * output is the writers', in the order of the child's rows.
 */
#ifndef CAIRN_PLANNER_PLAN_ROUTE_H
#define CAIRN_PLANNER_PLAN_ROUTE_H

#include "planner/plan/plan.h"

struct plan_route_way {
    uint32_t oid;
    plan_off writer; /* 0: a row that comes here has no partition */
    bool holds_back; /* its rows may not leave: a trigger would miss their UPDATE */
    /* For that error: the table, its key's parts as text, as programs over the child, their
     * types. */
    plan_off table_name, key_text;
    struct plan_list key, key_types;
};

struct plan_route {
    struct plan_op op;
    uint16_t slot, oid;
    uint32_t n_ways;
    plan_off ways; /* struct plan_route_way[n_ways], by OID */
};

#endif
