#include "base/runtime/compute.h"

#include <stdatomic.h>
#include <string.h>

#include "base/buf.h"
#include "base/column.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/env.h"
#include "base/runtime/task_int.h"

enum {
    LOOK_UNITS = 100,
    SHORT_BYTES = 4096,
    COPY_BYTES = 256 * 1024,
    HELD_NS_MAX_WITH_MESSAGE = 100 * 1000
};

/* An analytical fiber yields sooner while a message from another core waits. */
static uint64_t held_ns_max(const struct task *task)
{
    bool is_in_the_way = task->cls == TASK_ANALYTICS &&
                         atomic_load_explicit(&task->core->inbox, memory_order_relaxed);
    uint64_t slice_ns = task->core->slice_ns;
    return is_in_the_way && slice_ns > HELD_NS_MAX_WITH_MESSAGE ? HELD_NS_MAX_WITH_MESSAGE
                                                                : slice_ns;
}

/* Small amounts add up, over all fibers of the thread. Units are estimates: the clock has the last
 * word. True when it is time to look for a cancellation. */
static bool note_work(struct stack_thread *t, struct task *task, uint32_t units)
{
    t->computed += units;
    if (t->computed < LOOK_UNITS)
        return false;
    units = t->computed;
    t->computed = 0;
    if (task->core) {
        task->slice_left -= (int32_t)units;
        if (task->slice_left <= 0 || env_mono_ns(task->env) - task->resumed > held_ns_max(task))
            task_yield(task);
    }
    return true;
}

static struct task *computing(struct stack_thread *t)
{
    return t->task && t->task->computes ? t->task : NULL;
}

void compute_tick(uint32_t units)
{
    struct stack_thread *t = stack_thread();
    struct task *task = computing(t);
    if (task && note_work(t, task, units))
        t->unasked = task;
}

bool compute_may_offload(void)
{
    const struct task *task = computing(stack_thread());
    return task && task->core;
}

int compute_offload(const struct compute_job *job, struct err *err)
{
    enum { POLL_NS = 10 * 1000 * 1000 };
    static _Atomic bool has_unbounded_job;
    struct task *task = computing(stack_thread());
    if (!task) {
        job->run(NULL, job->arg);
        return 0;
    }

    while (job->is_unbounded && atomic_exchange(&has_unbounded_job, true))
        if (task_sleep(task, POLL_NS, err))
            return err->code;
    job_run_interruptible(task, job->run, job->interrupt, job->arg);
    if (job->is_unbounded)
        atomic_store(&has_unbounded_job, false);
    return task_check(task, err);
}

/* Is it time to look for a cancellation? */
static bool must_ask(struct stack_thread *t, struct task *task, uint32_t units)
{
    if (!task || !(note_work(t, task, units) || t->unasked == task || task->cancel_code))
        return false;
    t->unasked = NULL;
    return true;
}

static int check_task(struct task *task, struct err *err)
{
    int rc = task_check(task, err);
    return rc ? rc : admit_check(task, 0, err);
}

int compute_reserve(uint64_t bytes, struct err *err)
{
    struct task *task = computing(stack_thread());
    return task ? admit_check(task, bytes, err) : 0;
}

int compute_check(uint32_t units, struct err *err)
{
    struct stack_thread *t = stack_thread();
    struct task *task = computing(t);
    return must_ask(t, task, units) ? check_task(task, err) : 0;
}

/* A passed deadline becomes a cancellation: each later compute_check sees it without a look at the
 * clock. */
bool compute_over(uint32_t units)
{
    struct stack_thread *t = stack_thread();
    struct task *task = computing(t);
    if (task && task->cancel_code && !task->mask_depth)
        return true;
    if (!must_ask(t, task, units))
        return false;
    struct err err;
    int rc = check_task(task, &err);
    if (rc && !task->cancel_code) {
        const struct task_stop *stop = task->stop;
        bool stopped = stop && atomic_load(&stop->code);
        task_cancel(task, (enum err_code)rc, stopped ? stop->message : task->deadline_message);
    }
    return rc != 0;
}

static int copy_pieces(void *to, const void *from, size_t len, struct err *err)
{
    char *out = to;
    const char *in = from;
    int rc = 0;
    for (; rc == 0 && len > COPY_BYTES; len -= COPY_BYTES, in += COPY_BYTES, out += COPY_BYTES) {
        memcpy(out, in, COPY_BYTES);
        if (err)
            rc = compute_check(COMPUTE_BYTES(COPY_BYTES), err);
        else
            compute_tick(COMPUTE_BYTES(COPY_BYTES));
    }
    if (rc || !len)
        return rc;
    memcpy(out, in, len);
    if (len > SHORT_BYTES) /* many of these are long too */
        compute_tick(COMPUTE_BYTES(len));
    return 0;
}

void compute_copy(void *to, const void *from, size_t len)
{
    (void)copy_pieces(to, from, len, NULL);
}

int compute_copy_check(void *to, const void *from, size_t len, struct err *err)
{
    return copy_pieces(to, from, len, err);
}

struct buf compute_buf(void)
{
    return (struct buf){.task = computing(stack_thread())};
}

struct datum compute_copy_datum(const struct datum *d, struct arena *arena)
{
    struct datum out = *d;
    if (d->null || d->kind != PHYS_BYTES || d->u.bytes.len <= SHORT_BYTES)
        return datum_copy(d, arena);
    void *copy = arena_alloc(arena, d->u.bytes.len);
    compute_copy(copy, d->u.bytes.ptr, d->u.bytes.len);
    out.u.bytes = view_of(copy, d->u.bytes.len);
    return out;
}

bool compute_open(struct task *task)
{
    bool before = task && task->computes;
    if (task)
        task->computes = true;
    return before;
}

bool compute_hold(struct task *task)
{
    bool before = task && task->computes;
    if (task)
        task->computes = false;
    return before;
}

void compute_close(struct task *task, bool before)
{
    if (task)
        task->computes = before;
}
