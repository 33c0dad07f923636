/* pipeline.h: pipelines of a plan: what they should cost, what they did cost, and their features.
 *
 * plan_op.pipeline says which pipeline an operator belongs to; an operator that breaks one (cost.h)
 * stands in the pipeline it feeds, and its taking in of rows counts for the pipeline that feeds it.
 * A cost_shape is a plan opened for such questions: operators by id, with their parents, fragments
 * included (an EXCHANGE is the parent of its fragment's root). Plans of expression subqueries are
 * not: their time is that of the expression which runs them.
 *
 * Everything is asked with an array of rows by operator id. cost_rows_planned fills it from the
 * plan's estimates, cost_rows_actual from the executor's counts: the same numbers give the same
 * prediction and the same features, whoever asks.
 *
 * Invariants
 * 1. Pure functions; what they return is finite.
 * 2. The sum over pipelines is the whole plan's: every piece of work belongs to one pipeline.
 */
#ifndef CAIRN_PLANNER_COST_PIPELINE_H
#define CAIRN_PLANNER_COST_PIPELINE_H

#include "base/buf.h"
#include "planner/cost/cost.h"

/* What the executor counted of one operator; times only when asked to measure them. */
struct plan_actual {
    uint64_t rows, loops, batches;
    uint64_t scanned;                /* rows looked at in storage */
    uint64_t asked;                  /* plan_work's, or the pairs that a join's filter tested */
    uint64_t time_ns, cpu_ns;        /* with its children; cpu: while its fiber ran */
    uint64_t build_ns, build_cpu_ns; /* of them: until a breaker had all its rows */
    uint64_t memory_bytes;
    uint64_t spilled_bytes; /* to temporary files */
    uint64_t network_bytes;
    uint64_t blocks_read, blocks_pruned, values_decoded, columns_decoded, tablets, remote_requests;
    uint64_t blocks_from_disk; /* those of blocks_read that were not in the cache */
    uint64_t inserted, updated, deleted;
    uint64_t key_filtered; /* rows of a scan that a join's keys ruled out */
    uint64_t partitions;   /* The partitions of a vector index that were read. */
    uint32_t lanes;        /* a scan's, when several cores shared it */
    bool executed;
    bool elsewhere; /* by a fragment on another node */
    bool filters_right; /* The keys of a join's left side have filtered its right side. */
};

enum cost_feature {
#define FEATURE(name, meaning) COST_FEATURE_##name,
#include "planner/cost/feature.def"
#undef FEATURE
    COST_FEATURE_COUNT
};

struct cost_shape {
    uint32_t n_ops, n_pipelines;
    struct plan_machine machine;
    struct cost_node {
        const struct plan_op *op; /* NULL: no such operator in the fragments' trees */
        int32_t parent;           /* id; -1 = none */
        int32_t children[2];      /* ids; -1 = none */
        uint8_t nth;              /* which child of its parent */
    } * nodes;
    uint32_t n_order;
    uint16_t *order; /* ids, every operator before its children */
};
/* The plan must outlive it. */
void cost_shape_init(const struct plan *plan, struct arena *arena, struct cost_shape *out);

/* rows: [n_ops]. */
void cost_rows_planned(const struct cost_shape *s, struct cost_rows *rows);
void cost_rows_actual(const struct cost_shape *s, const struct plan_actual *actual,
                      struct cost_rows *rows);

/* Predicted. */
void cost_pipeline(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                   struct cost_time *out);
void cost_features(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                   float out[COST_FEATURE_COUNT]);
/* Measured. False: no operator of it ran. */
bool cost_measured(const struct cost_shape *s, uint32_t pipeline, const struct plan_actual *actual,
                   struct cost_time *out);

/* The operators, source first: "Scan, Filter, Hash Join build". */
void cost_pipeline_name(const struct cost_shape *s, uint32_t pipeline, struct buf *out);
/* Equal for pipelines of the same operators, whatever their tables and sizes. */
uint64_t cost_pipeline_hash(const struct cost_shape *s, uint32_t pipeline);
/* Rows of its source, rows it hands on. */
void cost_pipeline_rows(const struct cost_shape *s, uint32_t pipeline, const struct cost_rows *rows,
                        double *source, double *out);

#endif
