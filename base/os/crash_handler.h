/* crash_handler.h: reports a fatal signal or a failed assertion before the process ends.
 *
 * The handler logs a stack trace, tells the node whose request was being served
 * (base/runtime/task_root.h), and logs the statement. It then ends the process with the same
 * signal.
 *
 * Invariants:
 * 1. A thread that has crashed runs no fiber again. To the other threads, it merely seems stalled.
 * 2. The handler uses memory that may be corrupt, so a second fault or a timer ends the process.
 */
#ifndef CAIRN_BASE_OS_CRASH_HANDLER_H
#define CAIRN_BASE_OS_CRASH_HANDLER_H

#include "base/runtime/env.h"

/* Logs what a root task was doing. It runs on that task's core, and must not wait. */
typedef void crash_describe_fn(struct task *root);

/* Installs the handler, before the env has started threads. */
void crash_handler_open(struct env *env, crash_describe_fn *describe);
/* Removes it, before the env is destroyed. */
void crash_handler_close(void);

/* Lets the calling thread handle its crashes, even if its stack has overflowed. `job` is the task
 * of a worker thread, or NULL. Without an installed handler, it does nothing. */
void crash_handler_enter_thread(struct task *job);
void crash_handler_leave_thread(void);

#endif
