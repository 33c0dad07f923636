/* compute.h: giving way in code that has no task.
 *
 * Functions of types/, parser/ and planner/ take no `struct task *`: they wait for nothing. Some of
 * them compute for long all the same, because a value, a list or a statement is long. They say so
 * as they go:
 *
 *     for (size_t i = 0; i < n; i++) {
 *         if (i % 1024 == 0 && (rc = compute_check(COMPUTE_BYTES(1024 * sizeof *a), err)))
 *             return rc;
 *         ...
 *     }
 *
 * When their share is used up the running fiber lets others go first, and a cancelled statement or
 * one whose time is over gets its error, which the function returns like any other.
 *
 * Who may be interrupted. "Between two waits nothing else on the core runs" holds for everybody who
 * did not give it up: calls do nothing unless the fiber said with compute_open that it works on
 * memory of its own (or on what is immutable and counted). The executor, the planner, the parser
 * and the reading and writing of values for clients are run like that. Who calls such code while it
 * holds something of the core in its hands (a table of sessions, a cache) closes it meanwhile.
 *
 * The checks are also where a statement waits for admission (admit_queue.h).
 *
 * Jobs on worker threads (job_run_cancelable) never give way, but hear of the cancellation.
 *
 * Invariants
 * 1. base/, storage/ and raft/ call none of this: their code may run under an open fiber.
 *    The exception is base/json, which reads the values of statements.
 * 2. Errors are sticky: who has no way to return one uses compute_tick, and the next check says it.
 */
#ifndef CAIRN_BASE_RUNTIME_COMPUTE_H
#define CAIRN_BASE_RUNTIME_COMPUTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct arena;
struct buf;
struct datum;
struct task;

/* Work is told in units of about 100 ns (task.h). Small amounts add up at the cost of a call; from
 * 100 units on the clock is read. Never let more than 10,000 units go by. */
#define COMPUTE_BYTES(n) ((uint32_t)((n) / 128) + 1) /* read or written once, simply */

/* Lets others go first when it is time. */
void compute_tick(uint32_t units);
/* The same; then 0, or the error of the cancelled statement (57014 and its like). */
MUST_CHECK int compute_check(uint32_t units, struct err *err);
/* Waits until admission control lets the statement take this much more memory (admit_queue.h).
 * It is called before a large allocation, and it fails like compute_check. */
MUST_CHECK int compute_reserve(uint64_t bytes, struct err *err);
/* For loops that cannot return an error: true when they may as well break off, because the next
 * compute_check, whatever its units, will fail. The interpreter makes one after every kernel, the
 * executor one before it hands out a batch: no half result is seen. */
bool compute_over(uint32_t units);
/* The same in a loop over the bytes of a long text, or what is as quickly dealt with, told their
 * numbers. */
static inline bool compute_byte(size_t i)
{
    return i % 16384 == 16383 && compute_over(200);
}
/* memcpy that gives way: for what may be of megabytes. */
void compute_copy(void *to, const void *from, size_t len);
/* The same, but ends early with the error of a cancelled statement; `to` is then half written. */
MUST_CHECK int compute_copy_check(void *to, const void *from, size_t len, struct err *err);
/* A buffer that gives way as it grows and in long puts. It must not outlive the running fiber. */
struct buf compute_buf(void);
/* datum_copy that gives way. */
struct datum compute_copy_datum(const struct datum *d, struct arena *arena);

/* Work that cannot yield, such as a call of a library. */
struct compute_job {
    void (*run)(struct task *task, void *arg); /* The task may be NULL. */
    void (*interrupt)(void *arg); /* Makes `run` end soon, from another thread. It may be NULL. */
    void *arg;
    /* Unbounded jobs run one at a time, which leaves the other worker threads to storage. They
     * require `interrupt` and compute_may_offload. */
    bool is_unbounded;
};

/* Returns true if the caller is a fiber that may be interrupted. */
bool compute_may_offload(void);
/* Runs the job on a worker thread if compute_may_offload holds, and otherwise directly. Fails like
 * compute_check, in which case the job may not have run. */
MUST_CHECK int compute_offload(const struct compute_job *job, struct err *err);

/* From now on the running fiber may be interrupted in code that computes. Returns what held before,
 * for compute_close. `task` may be NULL or a job's. */
bool compute_open(struct task *task);
void compute_close(struct task *task, bool before);
/* The opposite: for calls that must run in one go. Also ended by compute_close. */
bool compute_hold(struct task *task);

#endif
