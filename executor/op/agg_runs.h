/* agg_runs.h: an aggregation's input that is sorted by some group columns, in portions.
 *
 * A run is the rows with one value of these columns. A portion ends where a run does, so its groups
 * are complete and can leave before more is read.
 */
#ifndef CAIRN_EXECUTOR_OP_AGG_RUNS_H
#define CAIRN_EXECUTOR_OP_AGG_RUNS_H

#include "executor/exec_int.h"

/* Zero but for the first two fields: nothing was read. */
struct agg_runs {
    struct op *input;
    struct plan_list keys; /* plan_sort_key */
    struct buf open;       /* the key of the portion's one run so far; empty: it has no rows */
    struct batch *rest;    /* what was read beyond the portion */
    bool is_complete;
};

/* *out NULL: the portion is through. one_run: it is to end with the run that it has. */
int agg_runs_next(struct agg_runs *r, bool one_run, struct batch **out, struct err *err) MUST_CHECK;
/* Begins the next portion; false: there is none. */
bool agg_runs_advance(struct agg_runs *r);
void agg_runs_clear(struct agg_runs *r);

#endif
