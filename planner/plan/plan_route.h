/* plan_route.h: the operator that hands each row to one of several writers. It runs only at the
 * gateway. The writers are those of a table's partitions, those of the actions of a MERGE, or those
 * for the rows that stay in their partition and the rows that leave it.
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

/* How many rows a writer gets at once. The executor uses a stricter order where RETURNING or a
 * volatile function would show the difference. */
enum plan_route_order {
    PLAN_ROUTE_PHASES, /* All rows of the statement, way after way. */
    PLAN_ROUTE_GROUPS, /* All its rows of one batch. */
    PLAN_ROUTE_RUNS,   /* Consecutive rows. */
    PLAN_ROUTE_ROWS,   /* One row. */
};

struct plan_route {
    struct plan_op op;
    uint16_t slot, oid;
    uint8_t order; /* enum plan_route_order */
    /* The ways are DELETE, UPDATE and INSERT. Their statement triggers fire even without rows. */
    bool is_merge;
    uint32_t n_ways;
    plan_off ways; /* struct plan_route_way[n_ways], by OID */
};

#endif
