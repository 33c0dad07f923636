/* plan_route.h: the Route operator, which sends each row to one of several writers. It runs only on
 * the gateway node. The writers serve the partitions of a table, or the actions of a MERGE, or the
 * rows that stay in their partition and the rows that leave it.
 *
 * The child's column `oid` selects a branch (struct plan_route_way) for each row. The rows of one
 * branch are put into the spool `slot`. The branch's writer, an operator tree that reads this
 * spool, then runs to completion and is rewound for the next rows. The Route returns the output of
 * the writers in the order of the child's rows.
 */
#ifndef CAIRN_PLANNER_PLAN_ROUTE_H
#define CAIRN_PLANNER_PLAN_ROUTE_H

#include "planner/plan/plan.h"

struct plan_route_way {
    uint32_t oid;
    /* The root of the writer, or 0 if rows that reach this branch have no partition, which is an
     * error. */
    plan_off writer;
    /* Details for the error about a row without a partition: the table's name, its partition key as
     * text, the key columns as programs over the child's rows, and their types. */
    plan_off table_name, key_text;
    struct plan_list key, key_types;
};

/* How many rows a writer receives at once. The executor uses a stricter order if RETURNING or a
 * volatile function would reveal the difference. */
enum plan_route_order : uint8_t {
    PLAN_ROUTE_PHASES, /* All rows of the statement, one branch after another. */
    PLAN_ROUTE_GROUPS, /* All rows of one batch that belong to the branch. */
    PLAN_ROUTE_RUNS,   /* Consecutive rows that belong to the branch. */
    PLAN_ROUTE_ROWS,   /* One row at a time. */
};

struct plan_route {
    struct plan_op op;
    uint16_t slot, oid;
    enum plan_route_order order;
    /* Whether the branches are the DELETE, UPDATE and INSERT actions of a MERGE. Their
     * statement-level triggers fire even if they receive no rows. */
    bool is_merge;
    /* This many of the child's columns, which directly precede `oid`, are appended to the writer's
     * output. This requires PLAN_ROUTE_ROWS. */
    uint16_t n_carried;
    uint32_t n_ways;
    plan_off ways; /* The offset of an array of `n_ways` struct plan_route_way, sorted by OID. */
};

#endif
