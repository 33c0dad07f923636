/* parallel.h: one pipeline of a statement on all cores of its node.
 *
 * A pipeline is a scan and the operators its rows stream through: filters, projections, the probe
 * sides of joins, look-ups. When its consumer will take all rows (op->drained) and it is expected
 * to take long enough, its joins are built, its scan is cut into parts (storage/kv_scan_split.h),
 * and each core gets a lane: an execution of its own of the same operators, which reads the joins'
 * tables and takes the next part whenever it is through with one.
 *
 *     statement   -- build -- cut --+. . . . . . +-- takes rows --+. . . . . +-- takes rows -->
 *     lane 0                        | 0  2  3  6 |                | 6  8     |
 *     lane 1                        | 1   4  5 7 |                | 7  9  10 |
 *                                      a round
 *
 * Lanes run in rounds, while the statement's fiber waits for them; a round ends when the parts do,
 * or when a lane has used the memory it was granted. Between rounds nothing runs and all is the
 * statement's: there are no queues and no locks, a portal may be suspended, and a cancellation is
 * that of a task_group.
 *
 * Rows are gathered (lanes_next), or fed to a consumer's twin in each lane (lanes_feed), whose
 * results the consumer merges.
 *
 * Invariants
 * 1. Gathered rows, and the error behind them, are those of one core, in the same order.
 * 2. Only programs that need nothing of the session run in lanes (op->stays).
 * 3. A lane's memory is counted in an account of its own, and charged to the statement's at the end
 *    of each round. Together lanes never take more than that had free.
 * 4. Lane 0 runs on the statement's core.
 *
 * Learned from Leis and others, "Morsel-driven parallelism".
 */
#ifndef CAIRN_EXECUTOR_PARALLEL_H
#define CAIRN_EXECUTOR_PARALLEL_H

#include "executor/exec_int.h"

struct lanes;

/* Decides, once until the next rewind and before a row is asked for, whether a drained operator
 * runs in lanes: op->lanes. If not, what streams into it is drained and may. */
MUST_CHECK int lanes_try(struct op *op, struct err *err);
/* Instead of the operator's own next. Closes the lanes at the end. */
MUST_CHECK int lanes_next(struct op *op, struct batch **out, struct err *err);
/* Without lanes it does nothing. */
void lanes_close(struct op *op);

uint32_t lanes_count(const struct lanes *lanes);
uint64_t lanes_bytes(const struct lanes *lanes);
/* An operator like `consumer`, without children, in a lane's execution. It is closed by
 * lanes_close_twin, else with the lanes. */
MUST_CHECK int lanes_open_twin(struct lanes *lanes, uint32_t lane, const struct op *consumer,
                               struct op **out, struct err *err);
void lanes_close_twin(struct lanes *lanes, uint32_t lane);

/* Called in the lane's fiber. *enough ends the round. */
typedef int lanes_take_fn(struct task *task, void *ctx, uint32_t lane, struct batch *take_batch,
                          bool *enough, struct err *err);
/* One round. What is not fed can be gathered afterwards; not the other way round. */
MUST_CHECK int lanes_feed(struct lanes *lanes, lanes_take_fn *take, void *ctx, bool *ended,
                          struct err *err);

#endif
