/* sync.h: what fibers of one core wait on: wait queues, mutex, condition.
 *
 * All of it is for the fibers of one core: no atomics. Between cores only messages pass (core.h).
 * Waiters are served in FIFO order. Every wait is cancelable unless its name says `always`, and
 * when it returns an error the caller does not hold what it waited for.
 *
 * A mutex is rarely needed (fibers are not preempted): only to keep a section that itself waits,
 * such as "read block, decode, install", from running twice.
 *
 * A zeroed struct is not valid: call _init. Nothing needs _done, but none may have waiters when it
 * goes.
 */
#ifndef CAIRN_BASE_RUNTIME_SYNC_H
#define CAIRN_BASE_RUNTIME_SYNC_H

#include "base/runtime/task.h"

struct wait_queue {
    struct list waiters; /* of struct waiter, on the waiters' stacks */
};

void wait_queue_init(struct wait_queue *queue);
/* Sleeps until woken through the queue, the bound, or cancellation. */
enum park_result wait_queue_wait(struct task *task, struct wait_queue *queue, mono_ns until);
void wait_queue_wait_always(struct task *task, struct wait_queue *queue);
/* How many were woken (0 or 1; any number). */
int wait_queue_wake_one(struct wait_queue *queue);
int wait_queue_wake_all(struct wait_queue *queue);

struct mutex {
    struct task *owner;
    struct wait_queue queue;
};

void mutex_init(struct mutex *mutex);
MUST_CHECK int mutex_lock(struct task *task, struct mutex *mutex, struct err *err);
void mutex_lock_always(struct task *task, struct mutex *mutex);
bool mutex_try_lock(struct task *task, struct mutex *mutex);
void mutex_unlock(struct task *task, struct mutex *mutex);

struct cond {
    struct wait_queue queue;
};

void cond_init(struct cond *cond);
/* Without a mutex: between checking the condition and waiting nothing else runs. */
enum park_result cond_wait(struct task *task, struct cond *cond, mono_ns until);
void cond_broadcast(struct cond *cond);

#endif
