/* agg_fold.h: keeps the collected input of a user-defined aggregate small.
 *
 * The planner turns such an aggregate into a routine that folds an array of argument rows:
 *
 *     routine(call, array_agg(ROW(arguments), call, initial state), initial state)
 *
 * With these two extra arguments, array_agg itself calls the routine whenever a group's array has
 * grown large, with a fourth argument. The routine then returns a short array that stands for the
 * same rows (server/routine/call.c).
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_FOLD_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_FOLD_H

#include "types/func/aggregate/agg.h"

struct exec;

/* Replaces the function of `call` if it is such an array_agg. In a window, it folds at every
 * step, because the routine would otherwise fold the same rows for each frame. */
void agg_fold_prepare(struct exec *x, struct agg_call *call, bool is_window);

#endif
