/* fan_out.h: runs one function for several targets in parallel, such as a request to each node or
 * Raft group. The caller then waits for one round trip, however many targets there are.
 *
 * Each call of the function has a fiber of its own on the caller's core, so the calls can share
 * data without locks. They have the caller's scheduling class and deadline. They are canceled when
 * the caller is, unless the caller has masked cancellation.
 *
 * A single call runs in the caller's fiber.
 */
#ifndef CAIRN_BASE_RUNTIME_FAN_OUT_H
#define CAIRN_BASE_RUNTIME_FAN_OUT_H

#include "base/runtime/task.h"

typedef int fan_out_fn(struct task *task, void *arg, uint32_t index, struct err *err);

/* Calls `fn` for each index below `count`, and returns when all calls have ended. The first call
 * that fails cancels the others, and its error is returned. `name` is the fibers' name. */
int fan_out(struct task *task, const char *name, uint32_t count, fan_out_fn *fn, void *arg,
            struct err *err) MUST_CHECK;

#endif
