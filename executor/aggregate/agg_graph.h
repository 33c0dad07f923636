/* agg_graph.h: translates the plan of an aggregation into hash aggregations (stages) and the rows
 * that flow between them (feeds).
 *
 * - A plain aggregation has one stage.
 * - The arguments of a DISTINCT function first pass through a stage without functions, whose keys
 *   are the grouping columns and those arguments.
 * - If states can be combined, each grouping set has a stage, which merges the groups of the
 *   smallest set that contains it. Only sets that no other set contains read the input.
 * - Otherwise all grouping sets share a stage. Each row is expanded to one row per set, with nulls
 *   for the columns outside the set and with the set's number as an additional key.
 *
 * A stage comes after all stages that feed it, so the operator reads them in order.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_GRAPH_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_GRAPH_H

#include "executor/aggregate/hash_agg.h"
#include "executor/exec_int.h"

struct agg_set {
    bool *has_column; /* One entry per grouping column. */
    uint32_t size;
    int64_t absent_bits; /* The value of the plan's grouping column. */
};

struct agg_stage {
    struct hash_agg agg;
    struct agg_stage *next;
    struct agg_feed *feeds;    /* The consumers of its results. */
    const struct agg_set *set; /* NULL if it has all grouping columns. */
    bool is_output;
};

struct agg_feed {
    struct agg_feed *next;
    struct agg_stage *target;
    uint32_t input;
    uint32_t column_count;
    uint32_t *columns; /* The source's column for each column of the target's input. */
    uint32_t filter;   /* A Boolean column of the source, or AGG_NO_FILTER. */
};

struct agg_graph {
    struct agg_functions functions;
    struct agg_stage *stages;
    /* The consumers of the input. Its columns are followed by one for the set's number and one for
     * the result of each filter. */
    struct agg_feed *feeds;
    uint32_t input_column_count;
    uint32_t filter_count;
    struct program *filters;
    struct agg_set *sets;
    uint32_t expanded_set_count; /* 0 unless the sets share a stage. */
};

/* Builds the graph in the arena of the operator's execution. Fails with 0A000 for an unknown
 * function, in which case the graph has no stages. */
MUST_CHECK int agg_graph_build(struct agg_graph *graph, struct op *op, struct err *err);

#endif
