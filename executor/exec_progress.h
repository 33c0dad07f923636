/* exec_progress.h: how far an execution has got. */
#ifndef CAIRN_EXECUTOR_EXEC_PROGRESS_H
#define CAIRN_EXECUTOR_EXEC_PROGRESS_H

#include "executor/exec.h"
#include "planner/plan/plan_progress.h"

/* Returns the counters of an execution that is stopped, or that waits for the review of its budget
 * (exec_limit.h). They include open scans and parallel workers. For a fragment that still runs,
 * every instance is taken to have the counters of the one on this node, or of the latest report. */
struct plan_progress exec_progress(struct exec *x, struct arena *arena);
/* Returns the counters of a whole fragment, as extrapolated from one of its instances. Only the
 * fragment's operators are marked as `elsewhere`. */
struct plan_progress exec_progress_of_fragment(struct exec *instance, struct arena *arena);

#endif
