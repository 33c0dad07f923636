/* agg_runs.h: splits an aggregation's input into portions when it is sorted by some of the grouping
 * columns.
 *
 * A run consists of the rows with equal values in those columns. A portion always ends at the end
 * of a run, so its groups are complete and can be returned before more input is read.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_RUNS_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_RUNS_H

#include "executor/exec_int.h"

/* The state of the splitter. To initialize it, set `input` and `keys` and zero the rest. */
struct agg_runs {
    struct op *input;
    struct plan_list keys; /* The sorted columns, as a list of plan_sort_key. */
    /* The sort key shared by the rows that were returned last (the current run), or empty if the
     * current portion of the input has no rows yet. */
    struct buf open;
    struct batch *rest; /* Rows that have been read but belong to the next portion. */
    bool is_complete;
};

/* Returns the next batch of the current portion of the sorted input, or NULL in *out at the
 * portion's end. If `one_run` is true, the portion ends as soon as the sort key changes. */
int agg_runs_next(struct agg_runs *r, bool one_run, struct batch **out, struct err *err) MUST_CHECK;
/* Starts the next portion. Returns false if the input is exhausted. */
bool agg_runs_advance(struct agg_runs *r);
void agg_runs_clear(struct agg_runs *r);

#endif
