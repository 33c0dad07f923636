/* cpu_clock.h: the time that one fiber has computed, also on a busy machine.
 *
 * task_ran_ns counts the time in which the system ran other threads; the thread's own clock counts
 * other fibers, and costs a system call. So a short step of the first is believed, and a long one
 * is cut to what the second has seen. In a simulator there is only the first.
 */
#ifndef CAIRN_BASE_OS_CPU_CLOCK_H
#define CAIRN_BASE_OS_CPU_CLOCK_H

#include "base/runtime/env.h"
#include "base/runtime/task.h"

struct cpu_clock { /* begins as zeros */
    const struct task *task;
    uint64_t ns;        /* counted */
    uint64_t ran_ns;    /* task_ran_ns at the last reading */
    uint64_t thread_ns; /* the thread's clock by now, at least */
};

/* CPU time of the calling thread; 0: the environment has no such clock. */
uint64_t env_thread_cpu_ns(const struct env *env);

/* Only differences mean something. now: env_mono_ns of this moment. */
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
