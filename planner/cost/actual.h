/* actual.h: what executed pipelines did cost: the rows a cost model is trained on.
 *
 * A cost_log belongs to a core. Each recorded pipeline becomes a row: its features at the counted
 * rows, the analytic prediction for them and the measured time. Rows are kept by stratum: a place
 * in plans of the same operators, with about the same cost. Of the ACTUAL_STRATA last seen each
 * keeps its last ACTUAL_ROWS, so that a statement that runs a million times does not drive out the
 * one that ran twice.
 *
 * Who is recorded. Measuring costs two clock reads an operator and batch, which a point query would
 * feel. So statements are recorded whose predicted cost is at least ACTUAL_LEAST_US, and of the
 * others every ACTUAL_EVERY-th (cost_log_wants). EXPLAIN ANALYZE is always.
 *
 * In memory alone: a node that restarts begins anew.
 *
 * Invariants
 * 1. Used by its core only; adding never waits.
 * 2. The same pipelines in the same order leave the same rows (no clock, no randomness decides).
 */
#ifndef CAIRN_PLANNER_COST_ACTUAL_H
#define CAIRN_PLANNER_COST_ACTUAL_H

#include "planner/cost/example.h"
#include "planner/cost/scales.h"

enum { ACTUAL_STRATA = 4096, ACTUAL_ROWS = 2, ACTUAL_EVERY = 64, ACTUAL_LEAST_US = 1000 };

#define ACTUAL_EPOCH_US UINT64_C(946684800000000) /* 2000-01-01 in us since 1970 */

struct cost_actual {
    uint64_t number; /* of the recording, rising */
    int64_t at_us;   /* wall clock, since 2000 */
    uint64_t plan;   /* hash of its bytes */
    uint32_t pipeline;
    double source_rows, rows, rows_planned; /* it started from; it handed on; was expected to */
    struct cost_time planned;               /* predicted at the planner's rows */
    struct cost_time predicted;             /* at the counted rows */
    struct cost_time measured;
    uint64_t network_bytes;
    struct cost_example example; /* at the counted rows; cpu_us 0: nothing to learn from */
    float live[LIVE_COSTS];      /* See live_cost_count. */
};

struct cost_log;

struct cost_log *cost_log_create(void);
void cost_log_destroy(struct cost_log *log); /* NULL is fine */

/* Should this execution be measured? */
bool cost_log_wants(struct cost_log *log, double cost_est);
/* Every pipeline of a finished execution that ran here. */
void cost_log_add(struct cost_log *log, const struct plan *plan, const struct plan_actual *actual,
                  int64_t now_us);

/* All rows, stratum by stratum. `operators`: cost_pipeline_name's; seen: pipelines of the
 * stratum so far. */
typedef void cost_log_visit(void *ctx, uint64_t shape, const char *operators, uint64_t seen,
                            const struct cost_actual *row);
void cost_log_each(const struct cost_log *log, cost_log_visit *visit, void *ctx);

#endif
