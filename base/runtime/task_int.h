/* task_int.h: what task.c and core.c share. */
#ifndef CAIRN_BASE_RUNTIME_TASK_INT_H
#define CAIRN_BASE_RUNTIME_TASK_INT_H

#include "base/runtime/stack_int.h"
#include "base/runtime/task.h"

/* Puts a task at the end of its class's run queue. */
void core_make_ready(struct core *core, struct task *task);
/* Lets the holder of a mutex run outside its tenant's share, because another task waits for it. */
void core_mark_awaited(struct task *task);

/* False when there is no stack to be had. */
bool task_get_stack(struct task *task);
void task_switch_to(struct core *core, struct task *task);
/* After it ended: frees stack and, unless someone will join it, the task. */
void task_release(struct task *task);

#endif
