/* fan_out.h: runs one function for several targets in parallel, such as a request to each node or
 * Raft group. The caller then waits for one round trip for up to FAN_OUT_FIBERS_MAX targets.
 *
 * Each call of the function has a fiber of its own on the caller's core, so the calls can share
 * data without locks. They have the caller's scheduling class and deadline. They are canceled when
 * the caller is, unless the caller has masked cancellation.
 *
 * A single call runs in the caller's fiber. Beyond FAN_OUT_FIBERS_MAX calls, a fiber makes several
 * in turn, and omits those after a failure of its own.
 */
#ifndef CAIRN_BASE_RUNTIME_FAN_OUT_H
#define CAIRN_BASE_RUNTIME_FAN_OUT_H

#include "base/runtime/task.h"

/* A process has a limited number of stacks, which a few requests to all groups must not use up. */
enum { FAN_OUT_FIBERS_MAX = 1024 };

typedef int fan_out_fn(struct task *task, void *arg, uint32_t index, struct err *err);

/* Calls `fn` for each index below `count`, and returns when all calls have ended. The first call
 * that fails cancels the others, and its error is returned. `name` is the fibers' name. */
int fan_out(struct task *task, const char *name, uint32_t count, fan_out_fn *fn, void *arg,
            struct err *err) MUST_CHECK;

#endif
