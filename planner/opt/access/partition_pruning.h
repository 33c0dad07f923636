/* partition_pruning.h: determines which partitions of a table can hold the rows that a statement
 * reads or writes.
 *
 * If a condition compares a partition key column with a value, that value is checked against the
 * bound of each partition. A check that is false at planning time removes the partition from the
 * plan. A check that depends on parameters becomes a condition that is evaluated once before the
 * partition is read.
 *
 * For a table with many partitions, a binary search finds the few bounds that have to be checked
 * (catalog/deparse/partition_index.h), and the statement is planned for the parameter values of
 * each execution (planner_pruning in planner.h). The same applies to a table whose partitions are
 * in several tablespaces, so that a statement does not wait for the regions of those that it skips.
 */
#ifndef CAIRN_PLANNER_OPT_ACCESS_PARTITION_PRUNING_H
#define CAIRN_PLANNER_OPT_ACCESS_PARTITION_PRUNING_H

#include "planner/bind/bind_partition.h"

struct planner;

/* A table that remains after pruning. The list is in depth-first order, so each table is followed
 * by its own partitions. */
struct partition_node {
    struct partition_node *next;
    const struct cat_object *table;
    /* The run-time condition for reading the table, or NULL to always read it. It reads no columns.
     */
    struct expr *when;
};

struct prune_input {
    struct expr *const *terms; /* Conditions that every row satisfies. */
    uint32_t n_terms;
    /* The row to be inserted, as one expression for each column of the relation, or NULL if it is
     * unknown. */
    struct expr *const *row;
    const struct rel *values; /* The VALUES list whose columns `row` reads, or NULL. */
    bool is_row_first;        /* The only row is computed before anything can change a setting. */
};

/* Sets *out to the list of tables that remain after pruning, starting with the table of `rel`
 * itself. Records a plan dependency on each remaining partition. Returns 0 or an error code. */
int prune_partitions(struct planner *p, const struct rel *rel, const struct prune_input *input,
                     struct partition_node **out, struct err *err) MUST_CHECK;
/* Builds the expression that routes a row of `rel` to a partition below *node. It yields the OID of
 * the partition that accepts the row, or else of the partitioned table that has no partition for
 * it. Advances *node past its whole subtree. Returns 0 or an error code. */
int partition_routing_expr(struct planner *p, const struct rel *rel,
                           const struct partition_node **node, struct expr **out,
                           struct err *err) MUST_CHECK;

#endif
