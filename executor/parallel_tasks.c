/* parallel_tasks.c: starts one fiber per core, and lets the fibers take tasks from a counter. */
#include "executor/parallel_tasks.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "executor/exec_int.h"

struct task_list {
    parallel_task_fn *fn;
    void *ctx;
    uint32_t count;
    _Atomic uint32_t next;
    _Atomic bool has_failed;
    _Atomic uint64_t cpu_ns;
};

struct task_worker {
    struct task_list *tasks;
    struct core *core;
    uint32_t number;
    uint32_t last_task;
    struct err err; /* The error of `last_task`. Its code is 0 if there is none. */
};

uint32_t parallel_tasks_worker_count(const struct exec *x, uint64_t row_count)
{
    const struct core *core = x->env.task ? task_core(x->env.task) : NULL;
    if (!core || x->env.lanes.count_max < 2 ||
        row_count < (uint64_t)OPTIMIZATION(parallel_task_rows))
        return 1;
    uint32_t core_count = core->runtime->core_count;
    return core_count < x->env.lanes.count_max ? core_count : x->env.lanes.count_max;
}

static void take_tasks(struct task *task, void *arg)
{
    struct task_worker *worker = arg;
    struct task_list *tasks = worker->tasks;
    bool was_open = compute_open(task);
    struct cpu_clock clock = {0};
    cpu_clock_read(&clock, task, env_mono_ns(task->env));
    while (!atomic_load(&tasks->has_failed)) {
        struct err err = {0};
        worker->last_task = atomic_fetch_add(&tasks->next, 1);
        if (worker->last_task >= tasks->count)
            break;
        if (tasks->fn(tasks->ctx, worker->last_task, worker->number, &err) ||
            compute_check(1, &err)) {
            worker->err = err;
            atomic_store(&tasks->has_failed, true);
        }
    }
    tasks->cpu_ns += cpu_clock_read(&clock, task, env_mono_ns(task->env));
    compute_close(task, was_open);
}

static void call_worker(struct task *task, void *arg)
{
    struct task_worker *worker = arg;
    core_call_cancelable(task, worker->core, TASK_ANALYTICS, take_tasks, worker);
}

static int raise_first_error(const struct task_worker *workers, uint32_t count, struct err *err)
{
    const struct task_worker *first = NULL;
    for (uint32_t i = 0; i < count; i++)
        if (workers[i].err.code && (!first || workers[i].last_task < first->last_task))
            first = &workers[i];
    if (!first)
        return 0;
    *err = first->err;
    return err->code;
}

static int run_workers(struct task *task, struct task_list *tasks, uint32_t count, struct err *err)
{
    struct core *own = task_core(task);
    uint32_t core_count = own->runtime->core_count;
    struct task_worker *workers = mem_zalloc(count, sizeof *workers);
    struct task_group group;
    task_group_init(&group, own);
    /* Start worker 0 last, so that the other cores are notified before this core gets busy. */
    for (uint32_t i = count; i-- > 0;) {
        workers[i].tasks = tasks;
        workers[i].number = i;
        workers[i].core = own->runtime->cores[(own->index + core_count - i) % core_count];
        task_group_spawn(&group, TASK_ANALYTICS, "parallel task", call_worker, &workers[i]);
    }
    admit_set_delegating(task, true);
    int rc = task_group_wait(task, &group, err);
    admit_set_delegating(task, false);
    if (!rc)
        rc = raise_first_error(workers, count, err);
    free(workers);
    return rc;
}

int parallel_tasks_run(struct exec *x, uint32_t worker_count, uint32_t task_count,
                       parallel_task_fn *fn, void *ctx, struct err *err)
{
    if (worker_count > task_count)
        worker_count = task_count;
    if (worker_count < 2) {
        for (uint32_t i = 0; i < task_count; i++)
            if (fn(ctx, i, 0, err) || compute_check(1, err))
                return err->code;
        return 0;
    }
    if (admit_check(x->env.task, 0, err))
        return err->code;
    struct task_list tasks = {.fn = fn, .ctx = ctx, .count = task_count};
    int rc = run_workers(x->env.task, &tasks, worker_count, err);
    x->cpu.ns += tasks.cpu_ns; /* It counts for the calling operator. */
    return rc;
}
