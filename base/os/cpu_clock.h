/* cpu_clock.h: measures the CPU time of one fiber, accurately even on a busy machine.
 *
 * task_ran_ns includes time during which the operating system ran other threads. The thread's CPU
 * clock includes other fibers, and reading it costs a system call. This clock therefore trusts
 * short increments of task_ran_ns, and limits long ones to the increase of the thread's CPU clock.
 * In a simulator, only task_ran_ns is available.
 */
#ifndef CAIRN_BASE_OS_CPU_CLOCK_H
#define CAIRN_BASE_OS_CPU_CLOCK_H

#include "base/runtime/env.h"
#include "base/runtime/task.h"

struct cpu_clock { /* A zeroed struct is ready for use. */
    const struct task *task;
    uint64_t ns;        /* The CPU time counted so far. */
    uint64_t ran_ns;    /* The value of task_ran_ns at the last reading. */
    uint64_t thread_ns; /* An estimate of the thread's CPU clock at the last reading. */
};

/* Returns the CPU time of the calling thread, or 0 if the env has no such clock. */
uint64_t env_thread_cpu_ns(const struct env *env);

/* Returns the fiber's CPU time in nanoseconds. Only differences between readings are meaningful.
 * `now` is the current value of env_mono_ns. */
static inline uint64_t cpu_clock_read(struct cpu_clock *c, const struct task *task, mono_ns now)
{
    enum { BELIEVED_NS = 100000 };
    uint64_t ran = task_ran_ns(task, now);
    bool goes_on = c->task == task && ran >= c->ran_ns;
    uint64_t step = goes_on ? ran - c->ran_ns : 0, thread = c->thread_ns + step;
    uint64_t seen = !goes_on || step > BELIEVED_NS ? env_thread_cpu_ns(task->env) : 0;
    if (seen && seen < thread)
        step = thread - seen < step ? step - (thread - seen) : 0;
    *c = (struct cpu_clock){task, c->ns + step, ran, seen ? seen : thread};
    return c->ns;
}

#endif
