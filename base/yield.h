/* yield.h: copying long byte strings without holding up the other tasks of a core.
 *
 * Buffers (buf.h) and column vectors (column.h) can hold values of hundreds of megabytes, so they
 * must yield while they copy. The runtime that implements yielding is itself built on buffers.
 * This header breaks the cycle: every task begins with a `struct task_head`, through which the code
 * below the runtime calls it.
 */
#ifndef CAIRN_BASE_YIELD_H
#define CAIRN_BASE_YIELD_H

#include <stddef.h>
#include <string.h>

struct task;

/* The first member of struct task. */
struct task_head {
    void (*copy)(struct task *task, void *to, const void *from, size_t len);
};

/* Works like memcpy, but copies in pieces and lets other tasks run between them. Both areas must
 * stay valid while those tasks run. If `task` is NULL, the copy is made without yielding. */
static inline void task_copy(struct task *task, void *to, const void *from, size_t len)
{
    if (task)
        ((const struct task_head *)task)->copy(task, to, from, len);
    else if (len)
        memcpy(to, from, len);
}

#endif
