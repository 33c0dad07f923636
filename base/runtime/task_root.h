/* task_root.h: finds the statement or the request of another node for which a task works.
 *
 * The children of a task group, calls to other cores and awaited jobs inherit task.root. Every
 * other fiber is its own root. A child can outlive its root, but the memory of a task lasts as long
 * as its core, so a stale reference is recognized by its ID.
 */
#ifndef CAIRN_BASE_RUNTIME_TASK_ROOT_H
#define CAIRN_BASE_RUNTIME_TASK_ROOT_H

#include "base/runtime/env.h"

/* The node whose request a root task serves. */
struct task_caller {
    uint32_t node;
    /* Tells that node that its request has crashed this one, without waiting. Returns the plain
     * socket that the node will close in response, or NULL. It runs on the root's core. */
    const struct sock *(*report_crash)(const struct task_caller *caller);
};

/* Returns the root, or NULL if it has ended or belongs to another core. */
static inline struct task *task_root_find(struct task_root root, const struct core *core)
{
    bool is_alive = root.task && root.core == core && root.task->id == root.id &&
                    root.task->state != TASK_ENDED;
    return is_alive ? root.task : NULL;
}

#endif
