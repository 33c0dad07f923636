/* parallel.h: runs one pipeline of a statement on all cores of its node.
 *
 * A pipeline is a scan and the operators through which its rows stream: filters, projections, the
 * probe sides of hash joins, and lookup joins. A pipeline runs in parallel if its consumer will
 * read all rows (op->drained) and it is expected to take long enough. The statement first builds
 * the hash tables and splits the scan into morsels (storage/kv_scan_split.h). Each core then gets a
 * worker (a "lane"), which is a separate execution of the same operators. A worker reads the shared
 * hash tables and takes the next morsel whenever it finishes one.
 *
 * The scan may also be that of a WITH query whose rows are in memory. A hash join that has spilled
 * takes the place of the scan, with its partitions as morsels. An aggregation is part of a pipeline
 * if each group lies within one morsel (op/aggregate.c). A pipeline that passes through APPEND has
 * a scan for each branch, and the morsels are numbered branch by branch.
 *
 *     statement  -- build -- split -+. . . . . . +-- takes rows --+. . . . . +-- takes rows -->
 *     worker 0                      | 0  2  3  6 |                | 6  8     |
 *     worker 1                      | 1   4  5 7 |                | 7  9  10 |
 *                                      a round
 *
 * Workers run in rounds while the statement's fiber waits for them. A round ends when no morsels
 * are left or when a worker has used up its memory grant. Between rounds no worker runs, and the
 * statement's fiber owns all state. No queues or locks are needed, a portal can be suspended, and
 * cancellation works through a task_group.
 *
 * Rows are either gathered (parallel_next) or fed to a per-worker instance of the consumer
 * (parallel_feed). In the second case, the consumer merges the results of its instances.
 *
 * Invariants:
 * 1. Gathered rows, and any error that follows them, are the same and in the same order as in a
 *    serial execution. Only the order within the partitions of a spilled join may vary.
 * 2. Workers run only programs that do not need session state (see op->stays).
 * 3. Each worker has its own memory account, which is charged to the statement's account at the end
 *    of each round. Together, the workers never use more than the statement had free.
 * 4. Worker 0 runs on the statement's core.
 *
 * See Leis et al., "Morsel-driven parallelism".
 */
#ifndef CAIRN_EXECUTOR_PARALLEL_H
#define CAIRN_EXECUTOR_PARALLEL_H

#include "executor/exec_int.h"

struct lanes;

/* Decides whether an operator whose rows will all be read (op->drained) runs in parallel, and sets
 * op->lanes if so. Otherwise marks its streaming input as drained, so that the input may run in
 * parallel. The decision is made before the first row is requested and holds until a rewind. */
MUST_CHECK int parallel_try(struct op *op, struct err *err);
/* Returns the next batch gathered from the workers, replacing the operator's own `next` function.
 * Closes the workers after the last batch. */
MUST_CHECK int parallel_next(struct op *op, struct batch **out, struct err *err);
/* Closes the operator's parallel workers. Does nothing if it has none. */
void parallel_close(struct op *op);

/* Lets an operator in a worker have the statement change what the workers share. All workers pause
 * after their current batch. Before the next round, `change` is called for the statement's own
 * instance of the operator. A worker's later request replaces its earlier one. */
typedef int parallel_change_fn(struct op *original, struct err *err);
void parallel_request_change(const struct op *op, parallel_change_fn *change);

struct plan_progress;

/* Adds the counts of paused workers, and sets the share of each scan that they have read. */
void parallel_add_progress(const struct lanes *all, struct plan_progress *progress);

/* Returns how much more memory the statement can use without failing or waiting. */
uint64_t parallel_free_bytes(const struct exec *x);
/* Returns how many workers a pipeline would get now. */
uint32_t parallel_workers_available(const struct exec *x);
uint32_t parallel_worker_count(const struct lanes *lanes);
/* Opens a per-worker instance of the operator `consumer`, without children, in the execution of
 * worker `lane`. The instance is closed by parallel_close_instance, or otherwise when the workers
 * are closed. */
MUST_CHECK int parallel_open_instance(struct lanes *lanes, uint32_t lane, const struct op *consumer,
                                      struct op **out, struct err *err);
void parallel_close_instance(struct lanes *lanes, uint32_t lane);

/* The callback that consumes a parallel worker's batch and takes ownership of it. It runs in the
 * fiber of worker number `lane`, and can set *enough to make all workers pause and return control
 * to the statement. */
typedef int parallel_take_fn(struct task *task, void *ctx, uint32_t lane, struct batch *take_batch,
                             bool *enough, struct err *err);
/* Runs the workers until they finish or pause (one round), and passes their batches to `take`. Rows
 * that were gathered but not yet returned are passed first, in the caller's fiber as worker 0. The
 * remaining rows can be gathered with parallel_next afterward. */
MUST_CHECK int parallel_feed(struct lanes *lanes, parallel_take_fn *take, void *ctx, bool *ended,
                             struct err *err);

#endif
