/* parallel_tasks.h: runs independent tasks of one operator on all cores of its node.
 *
 * An operator uses this for work on data that it already holds, such as linking the partitions of
 * a hash table or sorting runs. One worker per core takes the tasks in ascending order while the
 * statement's fiber waits. parallel.h, in contrast, runs a pipeline of operators.
 *
 * Invariants:
 * 1. A task may read what the statement holds, but writes only memory that no other task uses.
 * 2. Memory accounts are not thread-safe. A task therefore uses memory that the operator allocated
 *    beforehand, or an account without a parent that belongs to the task or to its worker. The
 *    operator charges such an account to the statement afterward.
 * 3. A task does not use the execution's programs, arena or fiber. It calls compute_check
 *    regularly, which lets other statements run and reports a cancellation.
 */
#ifndef CAIRN_EXECUTOR_PARALLEL_TASKS_H
#define CAIRN_EXECUTOR_PARALLEL_TASKS_H

#include <stdint.h>

#include "base/err.h"

struct exec;

/* Runs task number `index`. Tasks with the same `worker` number never run at the same time. */
typedef int parallel_task_fn(void *ctx, uint32_t index, uint32_t worker, struct err *err);

/* Returns how many workers should share work on `row_count` rows. The result is 1 for few rows,
 * inside a parallel worker, and if the session does not allow parallel execution. */
uint32_t parallel_tasks_worker_count(const struct exec *x, uint64_t row_count);

/* Runs the tasks 0 to task_count - 1 and waits for them. `worker_count` must not exceed the result
 * of parallel_tasks_worker_count. With one worker, the tasks run in the caller's fiber. After a
 * failure no further task starts, and the error of the failed task with the lowest number is
 * returned. */
MUST_CHECK int parallel_tasks_run(struct exec *x, uint32_t worker_count, uint32_t task_count,
                                  parallel_task_fn *fn, void *ctx, struct err *err);

#endif
