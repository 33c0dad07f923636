/* library_call.c: meters the allocations of C++ code, and moves long calls to threads. */
#include "base/os/library_call.h"

#include <link.h>
#include <malloc.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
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
    POLL_NS = 20 * 1000 * 1000,
    PAUSE_US = 20,
    /* Two steps of niceness take a third off a thread's weight, down to the limit of 19. With these
     * values, the threads of a core together weigh about as much as the core. */
    THREAD_NICENESS = 5,
    NICENESS_STEP = 2,
    THREADS_PER_CORE_MAX = 16,
};

enum stop_reason { STOP_NONE, STOP_CANCELED, STOP_MEMORY, STOP_TOO_LONG };
enum placement { ON_CORE_BRIEFLY, ON_CALLER, ON_THREAD };

/* It precedes every block of `operator new`. A block that is in no heap has no link. */
struct library_block {
    struct library_block *next, **link;
};

struct meter {
    struct library_call *call;
    struct task *task; /* The caller, or NULL. */
    enum placement placement;
    struct library_heap *heap;
    jmp_buf exit;
    uint32_t initializer_depth;
    bool is_abandoned;
    int64_t used_bytes;
    uint64_t allocations;
    _Atomic int stop;         /* An enum stop_reason. The first one stays. */
    _Atomic pthread_t thread; /* Zero until the thread can take a signal. */
    /* The core uses the following while the thread waits for it. */
    int64_t granted_bytes;
    _Atomic bool is_answered;
    struct core_msg message;
    struct core_timer timer;
    int niceness;
    bool is_done;
    int rc;
    struct err *err;
};

static __thread struct meter *running;
static __thread int thread_count; /* The threads that work for this core. */

/* These are in libstdc++, which the server gets through ICU and does not link itself. */
int count_uncaught_exceptions(void) __asm__("_ZSt19uncaught_exceptionsv") __attribute__((weak));
void *find_caught_exception(void) __asm__("__cxa_current_exception_type") __attribute__((weak));
void end_catch(void) __asm__("__cxa_end_catch") __attribute__((weak));
void throw_bad_alloc(void) __asm__("_ZSt17__throw_bad_allocv") __attribute__((weak));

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

void library_call_check(void)
{
    struct meter *m = running;
    if (!m || !m->stop || m->initializer_depth)
        return;
    /* The C++ runtime must be left without a trace of exceptions. */
    if (count_uncaught_exceptions())
        return;
    while (find_caught_exception())
        end_catch();
    m->is_abandoned = true;
    longjmp(m->exit, 1);
}

void library_call_charge(size_t bytes)
{
    struct meter *m = running;
    m->used_bytes += (int64_t)(bytes < INT64_MAX / 2 ? bytes : INT64_MAX / 2);
    m->allocations++;
    if (m->placement == ON_CORE_BRIEFLY &&
        (m->allocations > (uint64_t)OPTIMIZATION(library_inline_allocations) ||
         m->used_bytes > INLINE_BYTES_MAX))
        stop_call(m, STOP_TOO_LONG);
    bool is_short = m->used_bytes > m->granted_bytes + UNCHARGED_BYTES && !m->stop;
    if (is_short && m->placement == ON_THREAD) {
        m->is_answered = false;
        core_post(m->task->core, &m->message, answer_thread);
        while (!m->is_answered)
            usleep(PAUSE_US);
    } else if (is_short) {
        grant(m);
    }
    library_call_check();
}

void library_heap_done(struct library_heap *heap)
{
    for (struct library_block *block = heap->first, *next; block; block = next) {
        next = block->next;
        free(block);
    }
    heap->first = NULL;
}

/* ---- the runtime of C++ ---- */

/* The names are those of the Itanium C++ ABI on 64-bit machines. */
void *library_try_new(size_t bytes) __asm__("_ZnwmRKSt9nothrow_t");
int library_begin_initializer(_Atomic char *guard) __asm__("__cxa_guard_acquire");
void library_end_initializer(_Atomic char *guard) __asm__("__cxa_guard_release");
void library_abort_initializer(_Atomic char *guard) __asm__("__cxa_guard_abort");

void *library_try_new(size_t bytes)
{
    struct meter *m = running && !running->initializer_depth ? running : NULL;
    if (m)
        library_call_charge(bytes);
    struct library_block *block = bytes < INT64_MAX / 2 ? malloc(sizeof *block + bytes) : NULL;
    if (!block && m) {
        stop_call(m, STOP_MEMORY);
        library_call_check();
    }
    if (!block)
        return NULL;
    *block = (struct library_block){0};
    if (m) {
        m->used_bytes += (int64_t)(malloc_usable_size(block) - bytes);
        *block = (struct library_block){m->heap->first, &m->heap->first};
        if (block->next)
            block->next->link = &block->next;
        m->heap->first = block;
    }
    return block + 1;
}

void *library_new(size_t bytes)
{
    void *block = library_try_new(bytes);
    if (!block)
        throw_bad_alloc();
    return block;
}

void library_delete(void *block)
{
    if (!block)
        return;
    struct library_block *header = (struct library_block *)block - 1;
    if (header->link) {
        *header->link = header->next;
        if (header->next)
            header->next->link = header->link;
        if (running)
            running->used_bytes -= (int64_t)malloc_usable_size(header);
    }
    free(header);
}

/* The first byte of a guard says that the variable is initialized. The second is a lock. */
int library_begin_initializer(_Atomic char *guard)
{
    while (atomic_exchange(&guard[1], 1))
        usleep(PAUSE_US);
    if (guard[0]) {
        guard[1] = 0;
        return 0;
    }
    if (running)
        running->initializer_depth++;
    return 1;
}

void library_abort_initializer(_Atomic char *guard)
{
    if (running)
        running->initializer_depth--;
    guard[1] = 0;
}

void library_end_initializer(_Atomic char *guard)
{
    guard[0] = 1;
    library_abort_initializer(guard);
}

/* The operators for arrays and with sizes are the same functions. */
#define SAME_OPERATOR(name, original) __asm__(".globl " name "\n.set " name ", " original)
SAME_OPERATOR("_Znam", "_Znwm");
SAME_OPERATOR("_ZnamRKSt9nothrow_t", "_ZnwmRKSt9nothrow_t");
SAME_OPERATOR("_ZdaPv", "_ZdlPv");
SAME_OPERATOR("_ZdlPvm", "_ZdlPv");
SAME_OPERATOR("_ZdaPvm", "_ZdlPv");
SAME_OPERATOR("_ZdlPvRKSt9nothrow_t", "_ZdlPv");
SAME_OPERATOR("_ZdaPvRKSt9nothrow_t", "_ZdlPv");

/* ---- loops that neither allocate nor check ---- */

static int find_segment(struct dl_phdr_info *info, size_t size, void *arg)
{
    struct library_code *code = arg;
    for (size_t i = 0; i < info->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &info->dlpi_phdr[i];
        uintptr_t start = info->dlpi_addr + segment->p_vaddr;
        if (segment->p_type == PT_LOAD && code->start - start < segment->p_memsz) {
            *code = (struct library_code){start, segment->p_memsz};
            return 1;
        }
    }
    return 0;
}

struct library_code library_code_find(const void *function)
{
    struct library_code code = {(uintptr_t)function};
    dl_iterate_phdr(find_segment, &code);
    return code;
}

static int stop_signal(void)
{
    return SIGRTMIN + 3;
}

/* In the library's own code, the thread holds no lock of the allocator or the C library, and the
 * links of its heap are whole. The handler may then do whatever the library could do. Anywhere
 * else, it leaves the call to the next signal. */
static void check_in_library(int number, siginfo_t *info, void *context)
{
    const mcontext_t *registers = &((const ucontext_t *)context)->uc_mcontext;
#if defined(__x86_64__)
    uintptr_t address = (uintptr_t)registers->gregs[REG_RIP];
#elif defined(__aarch64__)
    uintptr_t address = registers->pc;
#else
    uintptr_t address = 0; /* Such a machine waits for the next allocation or check. */
    (void)registers;
#endif
    if (running && address - running->call->code.start < running->call->code.size_bytes)
        library_call_check();
}

static void accept_stop_signal(struct meter *m)
{
    struct sigaction action = {.sa_sigaction = check_in_library,
                               .sa_flags = SA_SIGINFO | SA_RESTART};
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, stop_signal());
    sigaction(stop_signal(), &action, NULL);
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    m->thread = pthread_self();
}

static void signal_thread(struct core *core, struct core_timer *timer)
{
    struct meter *m = container_of(timer, struct meter, timer);
    if (m->thread) /* It lives until its lane is closed. */
        pthread_kill(m->thread, stop_signal());
    core_timer_start(core, timer, env_mono_ns(core->env) + POLL_NS);
}

/* ---- running ---- */

static void discard_run(struct meter *m)
{
    library_heap_done(m->heap);
    m->call->discard(m->call->arg);
}

static int run_metered(void *arg)
{
    struct meter *m = arg;
    running = m;
    if (!setjmp(m->exit))
        m->call->run(m->call->arg);
    running = NULL;
    if (m->is_abandoned)
        discard_run(m);
    else if (!m->call->heap)
        library_heap_done(m->heap);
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
    (void)!setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + m->niceness);
    accept_stop_signal(m);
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
    core_timer_init(&m->timer, signal_thread);
    if (!m->is_done)
        signal_thread(task->core, &m->timer);
    while (!m->is_done)
        task_park_always(task);
    core_timer_stop(task->core, &m->timer);
    lane_close(task, lane);
    m->err = err;
    if (rc && !m->is_abandoned)
        discard_run(m);
    if (!rc && m->rc)
        *err = thread_err;
    return rc ? rc : m->rc;
}

static int run_when_admitted(struct meter *m, struct err *err)
{
    while (thread_count >= THREADS_PER_CORE_MAX)
        if (task_sleep(m->task, POLL_NS, err))
            return err->code;
    m->niceness = THREAD_NICENESS + NICENESS_STEP * thread_count++;
    int rc = run_on_thread(m, err);
    thread_count--;
    return rc;
}

static int attempt(struct library_call *call, struct task *task, enum placement placement,
                   bool *is_too_long, struct err *err)
{
    struct meter m = {.call = call, .task = task, .placement = placement, .err = err};
    struct library_heap own = {0};
    m.heap = call->heap ? call->heap : &own;
    int rc;
    if (placement == ON_THREAD) {
        rc = run_when_admitted(&m, err);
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
    *is_too_long = m.is_abandoned && m.stop == STOP_TOO_LONG;
    if (rc || !m.is_abandoned || *is_too_long)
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
