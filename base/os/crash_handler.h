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

/* The handler appends the ID of a crashed job to this file, as eight bytes, the lowest first. */
#define CRASH_JOBS_FILE "CRASHED_JOBS"

/* None of the functions may wait. */
struct crash_config {
    const char *store_directory;
    /* Logs what a root task was doing. It runs on that task's core. */
    void (*describe_root)(struct task *root);
    /* Returns the ID of the resumable job that a root task was running, or 0. */
    uint64_t (*find_job)(struct task *root);
    /* Names that job to the other nodes. It runs on core 0, which is connected to them. */
    void (*announce_job)(struct core *core, uint64_t id);
};

/* Installs the handler, before the env has started threads. */
void crash_handler_open(struct env *env, struct crash_config config);
/* Removes it, before the env is destroyed. */
void crash_handler_close(void);

/* Lets the calling thread handle its crashes, even if its stack has overflowed. `job` is the task
 * of a worker thread, or NULL. Without an installed handler, it does nothing. */
void crash_handler_enter_thread(struct task *job);
void crash_handler_leave_thread(void);

#endif
