#include "base/runtime/sync.h"

#include <assert.h>

#include "base/runtime/task_int.h"

struct waiter {
    struct list_node link;
    struct task *task;
    bool woken;
};

void wait_queue_init(struct wait_queue *queue)
{
    list_init(&queue->waiters);
}

enum park_result wait_queue_wait(struct task *task, struct wait_queue *queue, mono_ns until)
{
    struct waiter w = {.task = task};
    list_push_back(&queue->waiters, &w.link);
    for (;;) {
        enum park_result r = task_park(task, until);
        if (w.woken)
            return PARK_WOKEN;
        if (r != PARK_WOKEN) {
            list_remove(&w.link);
            return r;
        }
    }
}

void wait_queue_wait_always(struct task *task, struct wait_queue *queue)
{
    struct waiter w = {.task = task};
    list_push_back(&queue->waiters, &w.link);
    while (!w.woken)
        task_park_always(task);
}

static void wake_waiter(struct waiter *w)
{
    list_remove(&w->link);
    w->woken = true;
    task_wake(w->task);
}

int wait_queue_wake_one(struct wait_queue *queue)
{
    struct list_node *node = list_first(&queue->waiters);
    if (!node)
        return 0;
    wake_waiter(container_of(node, struct waiter, link));
    return 1;
}

int wait_queue_wake_all(struct wait_queue *queue)
{
    int n = 0;
    while (wait_queue_wake_one(queue))
        n++;
    return n;
}

/* ---- mutex: ownership is handed to the first waiter, nobody barges in ---- */

void mutex_init(struct mutex *mutex)
{
    mutex->owner = NULL;
    wait_queue_init(&mutex->queue);
}

bool mutex_try_lock(struct task *task, struct mutex *mutex)
{
    if (mutex->owner)
        return false;
    mutex->owner = task;
    return true;
}

int mutex_lock(struct task *task, struct mutex *mutex, struct err *err)
{
    assert(mutex->owner != task);
    if (mutex_try_lock(task, mutex))
        return 0;
    core_mark_awaited(mutex->owner);
    if (wait_queue_wait(task, &mutex->queue, TASK_FOREVER) == PARK_WOKEN)
        return 0;
    return task_cancel_error(task, err);
}

void mutex_lock_always(struct task *task, struct mutex *mutex)
{
    assert(mutex->owner != task);
    if (mutex_try_lock(task, mutex))
        return;
    core_mark_awaited(mutex->owner);
    wait_queue_wait_always(task, &mutex->queue);
}

void mutex_unlock(struct task *task, struct mutex *mutex)
{
    assert(mutex->owner == task);
    struct list_node *node = list_first(&mutex->queue.waiters);
    mutex->owner = node ? container_of(node, struct waiter, link)->task : NULL;
    task->is_awaited = false;
    if (node && node != list_last(&mutex->queue.waiters))
        core_mark_awaited(mutex->owner);
    wait_queue_wake_one(&mutex->queue);
}

/* ---- condition ---- */

void cond_init(struct cond *cond)
{
    wait_queue_init(&cond->queue);
}

enum park_result cond_wait(struct task *task, struct cond *cond, mono_ns until)
{
    return wait_queue_wait(task, &cond->queue, until);
}

void cond_broadcast(struct cond *cond)
{
    wait_queue_wake_all(&cond->queue);
}
