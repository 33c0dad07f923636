/* exec_limit.c: counts an execution's CPU time, and interrupts it when it has waited too long. */
#include "executor/exec_limit.h"

#include <stdatomic.h>

#include "executor/exec_int.h"

/* The watchdog sleeps in steps, so that a busy core, which wakes it late, extends the limit. */
enum { WATCH_STEPS = 16, STEP_NS_MIN = 1000000 };

static const char message[] = "canceling statement because its plan is slower than a known plan";

struct exec_limit {
    uint64_t cpu_ns, elapsed_ns;
    _Atomic uint64_t used_ns;
    _Atomic bool is_exceeded, has_ended;
    struct task *task, *watchdog;
    /* The task's own deadline, which the watchdog replaces. */
    mono_ns deadline;
    int deadline_code;
    const char *deadline_message;
};

void exec_limit_set(struct exec *x, uint64_t cpu_ns, uint64_t elapsed_ns)
{
    x->limit = arena_new(&x->arena, struct exec_limit);
    x->limit->cpu_ns = cpu_ns;
    x->limit->elapsed_ns = elapsed_ns;
}

uint64_t exec_limit_exceeded_ns(const struct exec *x)
{
    return x->limit && x->limit->is_exceeded ? x->limit->cpu_ns : 0;
}

static void watch(struct task *task, void *arg)
{
    struct exec_limit *limit = arg;
    struct err err;
    uint64_t step_ns = STEP_NS_MIN + limit->elapsed_ns / WATCH_STEPS;
    for (uint64_t ns = 0; ns < limit->elapsed_ns; ns += step_ns)
        if (task_sleep(task, step_ns, &err))
            return;
    if (limit->has_ended || task_is_cancelled(limit->task))
        return;
    limit->is_exceeded = true;
    task_deadline_set(limit->task, 1, ERR_QUERY_CANCELED, message);
    /* This only wakes the task. A cancellation that stayed would hide one from the client. */
    task_cancel(limit->task, ERR_QUERY_CANCELED, message);
    task_cancel_clear(limit->task);
}

void exec_limit_begin(struct exec *x)
{
    struct exec_limit *limit = x->limit;
    struct task *task = x->env.task;
    if (x->env.lane_of || limit->has_ended || !limit->elapsed_ns)
        return;
    limit->task = task;
    limit->deadline = task->deadline;
    limit->deadline_code = task->deadline_code;
    limit->deadline_message = task->deadline_message;
    limit->watchdog = task_spawn_joinable(task->core, TASK_ANALYTICS, "plan limit", watch, limit);
}

int exec_limit_check(struct exec *x, struct err *err)
{
    struct exec_limit *limit = x->limit;
    if (limit->has_ended)
        return 0;
    uint64_t before_ns = x->limit_clock.ns;
    limit->used_ns +=
        cpu_clock_read(&x->limit_clock, x->env.task, env_mono_ns(x->env.task->env)) - before_ns;
    if (limit->used_ns < limit->cpu_ns && !limit->is_exceeded)
        return 0;
    limit->is_exceeded = true;
    return err_set(err, ERR_QUERY_CANCELED, "%s", message);
}

int exec_limit_end(struct exec *x, int rc, struct err *err)
{
    struct exec_limit *limit = x->limit;
    if (x->env.lane_of || atomic_exchange(&limit->has_ended, true))
        return rc;
    if (limit->watchdog) {
        if (limit->task->cancel_message == message) /* compute_over has converted the deadline. */
            task_cancel_clear(limit->task);
        task_cancel(limit->watchdog, ERR_QUERY_CANCELED, message);
        task_join(limit->task, limit->watchdog);
        task_deadline_set(limit->task, limit->deadline, (enum err_code)limit->deadline_code,
                          limit->deadline_message);
    }
    /* Even if there are rows, a worker or a fragment with later rows may have been stopped. */
    return !rc && limit->is_exceeded ? err_set(err, ERR_QUERY_CANCELED, "%s", message) : rc;
}
