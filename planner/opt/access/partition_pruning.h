/* partition_pruning.h: which partitions of a table can hold the rows that a statement is about.
 *
 * A term that compares a part of the key with a value asks that value against each bound. What
 * comes out as false now leaves the partition out of the plan; what waits for parameters becomes a
 * condition that is asked once before the partition is read.
 *
 * For a table with many partitions, a binary search finds the few bounds that have to be checked
 * (catalog/deparse/partition_index.h), and the statement is planned for the parameter values of
 * each execution (planner_pruning in planner.h).
 */
#ifndef CAIRN_PLANNER_OPT_ACCESS_PARTITION_PRUNING_H
#define CAIRN_PLANNER_OPT_ACCESS_PARTITION_PRUNING_H

#include "planner/bind/bind_partition.h"

struct planner;

/* A table of the tree that is left. Its partitions follow it, theirs each of them. */
struct partition_node {
    struct partition_node *next;
    const struct cat_object *table;
    struct expr *when; /* reads no row; NULL: always */
};

struct prune_input {
    struct expr *const *terms; /* that every row fulfils */
    uint32_t n_terms;
    struct expr *const *row; /* or the row itself, by the columns of the relation; NULL: unknown */
};

/* The first node is the relation's own table. The plan depends on all that are left. */
int prune_partitions(struct planner *p, const struct rel *rel, const struct prune_input *input,
                     struct partition_node **out, struct err *err) MUST_CHECK;
/* Over a row of `rel`: the OID of the partition below *node that takes it, or of the last table on
 * the way that has none for it. *node moves behind all that is below. */
int prune_choice(struct planner *p, const struct rel *rel, const struct partition_node **node,
                 struct expr **out, struct err *err) MUST_CHECK;

#endif
