/* library_call.c: meters the allocations of C++ code, and moves long calls to threads. */
#include "base/os/library_call.h"

#include <dlfcn.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "base/runtime/env.h"

enum {
    UNCHARGED_BYTES = 64 * 1024,
    GRANT_BYTES = 512 * 1024,
    INLINE_BYTES_MAX = 4 * 1024 * 1024,
    INLINE_STACK_BYTES = 768 * 1024,
    /* A library cleans up best at its own interrupt checks, so it gets some time to reach one. */
    GRACE_ALLOCATIONS = 10000,
    POLL_NS = 20 * 1000 * 1000,
    GRANT_POLL_NS = 20 * 1000,
    THREAD_NICENESS = 5,
};

enum stop_reason { STOP_NONE, STOP_CANCELED, STOP_MEMORY, STOP_TOO_LONG };
enum placement { ON_CORE_BRIEFLY, ON_CALLER, ON_THREAD };

struct meter {
    struct library_call *call;
    struct task *task; /* The caller, or NULL. */
    enum placement placement;
    bool is_inside, has_ended;
    int64_t used_bytes;
    uint64_t allocations, late_allocations;
    _Atomic int stop; /* An enum stop_reason. The first one stays. */
    /* The core uses the following while the thread waits for it. */
    int64_t granted_bytes;
    _Atomic bool is_answered;
    struct core_msg message;
    bool is_done;
    int rc;
    struct err *err;
};

static __thread struct meter *running;

static void stop_call(struct meter *m, enum stop_reason reason)
{
    int none = STOP_NONE;
    atomic_compare_exchange_strong(&m->stop, &none, reason);
}

/* ---- memory ---- */

static void grant(struct meter *m)
{
    struct mem_account *account = m->call->account;
    int64_t bytes = m->used_bytes - m->granted_bytes + GRANT_BYTES;
    if (!account || mem_charge(account, (uint64_t)bytes))
        m->granted_bytes += bytes;
    else
        stop_call(m, STOP_MEMORY);
}

static void answer_thread(struct core *core, struct core_msg *message)
{
    struct meter *m = container_of(message, struct meter, message);
    grant(m);
    m->is_answered = true;
}

/* Counts an allocation. Returns false if it is not covered by the account. */
static bool note_allocation(struct meter *m, size_t bytes)
{
    m->used_bytes += (int64_t)bytes;
    m->allocations++;
    if (m->placement == ON_CORE_BRIEFLY &&
        (m->allocations > (uint64_t)OPTIMIZATION(library_inline_allocations) ||
         m->used_bytes > INLINE_BYTES_MAX))
        stop_call(m, STOP_TOO_LONG);
    if (m->used_bytes <= m->granted_bytes + UNCHARGED_BYTES)
        return true;
    if (m->stop)
        return false;
    if (m->placement == ON_THREAD) {
        m->is_answered = false;
        core_post(m->task->core, &m->message, answer_thread);
        while (!m->is_answered)
            usleep(GRANT_POLL_NS / 1000);
    } else {
        grant(m);
    }
    return !m->stop;
}

bool library_call_charge(size_t bytes)
{
    struct meter *m = running;
    m->has_ended |= !note_allocation(m, bytes) || m->stop;
    return !m->has_ended;
}

void library_call_enter(void)
{
    running->is_inside = true;
}

void library_call_leave(void)
{
    running->is_inside = false;
}

bool library_call_is_interrupted(void)
{
    struct meter *m = running;
    if (!m || !m->is_inside || !m->stop)
        return false;
    m->has_ended = true;
    return true;
}

/* ---- the operators of C++ ---- */

static void throw_bad_alloc(void)
{
    void (*throw)(void) = (void (*)(void))dlsym(RTLD_DEFAULT, "_ZSt17__throw_bad_allocv");
    if (throw)
        throw();
    abort();
}

/* An exception from a destructor that runs because of another one would end the process. */
static bool is_unwinding(void)
{
    int (*count)(void) = (int (*)(void))dlsym(RTLD_DEFAULT, "_ZSt19uncaught_exceptionsv");
    return !count || count() > 0;
}

static void *allocate(size_t bytes, bool may_fail)
{
    struct meter *m = running;
    if (bytes > (size_t)INT64_MAX / 2)
        return NULL;
    if (m) {
        bool must_end = !note_allocation(m, bytes) || m->has_ended ||
                        (m->stop && ++m->late_allocations > GRACE_ALLOCATIONS);
        if (must_end && m->is_inside && (may_fail || !is_unwinding())) {
            m->used_bytes -= (int64_t)bytes;
            m->has_ended = true;
            return NULL;
        }
    }
    void *block = malloc(bytes ? bytes : 1);
    if (m && block)
        m->used_bytes += (int64_t)(malloc_usable_size(block) - bytes);
    if (m && !block) {
        stop_call(m, STOP_MEMORY);
        m->has_ended = true;
    }
    return block;
}

/* The names are those of the Itanium C++ ABI on 64-bit machines. The operators for arrays and with
 * sizes are the same functions. */
void *library_new(size_t bytes) __asm__("_Znwm");
void *library_try_new(size_t bytes) __asm__("_ZnwmRKSt9nothrow_t");
void library_delete(void *block) __asm__("_ZdlPv");

void *library_new(size_t bytes)
{
    void *block = allocate(bytes, false);
    if (!block)
        throw_bad_alloc();
    return block;
}

void *library_try_new(size_t bytes)
{
    return allocate(bytes, true);
}

void library_delete(void *block)
{
    if (running && block)
        running->used_bytes -= (int64_t)malloc_usable_size(block);
    free(block);
}

#define SAME_OPERATOR(name, original) __asm__(".globl " name "\n.set " name ", " original)
SAME_OPERATOR("_Znam", "_Znwm");
SAME_OPERATOR("_ZnamRKSt9nothrow_t", "_ZnwmRKSt9nothrow_t");
SAME_OPERATOR("_ZdaPv", "_ZdlPv");
SAME_OPERATOR("_ZdlPvm", "_ZdlPv");
SAME_OPERATOR("_ZdaPvm", "_ZdlPv");
SAME_OPERATOR("_ZdlPvRKSt9nothrow_t", "_ZdlPv");
SAME_OPERATOR("_ZdaPvRKSt9nothrow_t", "_ZdlPv");

/* ---- running ---- */

static int run_metered(void *arg)
{
    struct meter *m = arg;
    running = m;
    m->call->run(m->call->arg);
    if (m->has_ended)
        m->call->discard(m->call->arg);
    running = NULL;
    return 0;
}

static void run_on_own_stack(struct meter *m)
{
    m->rc = stack_call_sized(STACK_SEGMENT_BYTES + m->call->stack_bytes, run_metered, m, m->err);
}

static void wake_caller(struct core *core, struct core_msg *message)
{
    struct meter *m = container_of(message, struct meter, message);
    m->is_done = true;
    task_wake(m->task);
}

static void serve_call(struct task *task, void *arg)
{
    struct meter *m = arg;
    /* On Linux, this affects only the calling thread. The call also works if it is refused. */
    (void)!setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + THREAD_NICENESS);
    run_on_own_stack(m);
    core_post(m->task->core, &m->message, wake_caller);
}

static int run_on_thread(struct meter *m, struct err *err)
{
    struct task *task = m->task;
    struct lane *lane;
    struct err thread_err;
    int rc = 0;
    if (task_check(task, err) || lane_open(task->env, "library", &lane, err))
        return err->code;
    m->err = &thread_err;
    lane_post(lane, serve_call, m);
    while (!m->is_done && !rc) {
        (void)task_park(task, env_mono_ns(task->env) + POLL_NS);
        rc = task_check(task, err);
    }
    if (rc)
        stop_call(m, STOP_CANCELED);
    while (!m->is_done)
        task_park_always(task);
    lane_close(task, lane);
    m->err = err;
    if (rc && !m->has_ended)
        m->call->discard(m->call->arg);
    if (!rc && m->rc)
        *err = thread_err;
    return rc ? rc : m->rc;
}

static int attempt(struct library_call *call, struct task *task, enum placement placement,
                   bool *is_too_long, struct err *err)
{
    struct meter m = {.call = call, .task = task, .placement = placement, .err = err};
    int rc;
    if (placement == ON_THREAD) {
        rc = run_on_thread(&m, err);
    } else {
        bool computes = compute_hold(task);
        if (call->stack_bytes > INLINE_STACK_BYTES - STACK_RESERVE)
            run_on_own_stack(&m);
        else
            m.rc = stack_call_roomy(call->stack_bytes + STACK_RESERVE, run_metered, &m, err);
        compute_close(task, computes);
        compute_tick((uint32_t)(m.allocations < UINT16_MAX ? m.allocations : UINT16_MAX));
        rc = m.rc;
    }
    if (call->account)
        mem_release(call->account, (uint64_t)m.granted_bytes);
    call->kept_bytes = m.used_bytes;
    *is_too_long = m.has_ended && m.stop == STOP_TOO_LONG;
    if (rc || !m.has_ended || *is_too_long)
        return rc;
    if (call->account && mem_blame_owner(call->account, err))
        return err->code;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    return err_hint(err, "Raise statement_mem_limit, or raise node_mem_limit if concurrent "
                         "statements are using the memory.");
}

int library_call_run(struct library_call *call, struct err *err)
{
    struct task *task = task_running();
    bool is_too_long = false;
    if (!task || !task->core || !task->computes)
        return attempt(call, task, ON_CALLER, &is_too_long, err);
    if (call->cost < (uint64_t)OPTIMIZATION(library_thread_cost)) {
        int rc = attempt(call, task, ON_CORE_BRIEFLY, &is_too_long, err);
        if (rc || !is_too_long)
            return rc;
        call->was_restarted = true;
    }
    return attempt(call, task, ON_THREAD, &is_too_long, err);
}
