/* exec_progress.h: how far an execution has got. */
#ifndef CAIRN_EXECUTOR_EXEC_PROGRESS_H
#define CAIRN_EXECUTOR_EXEC_PROGRESS_H

#include "executor/exec.h"
#include "planner/plan/plan_progress.h"

/* Returns the counters of an execution that is stopped, or that waits for the review of its budget
 * (exec_limit.h). They include open scans and parallel workers, but no fragment that still runs. */
struct plan_progress exec_progress(struct exec *x, struct arena *arena);

#endif
