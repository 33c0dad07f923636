/* crash_handler.c: the handler of fatal signals.
 *
 * Only the core of a root task may use its connection and its session. A crashed thread therefore
 * posts a report to that core. The workers of a parallel query tend to crash together, so a core
 * that has crashed looks for such reports by itself.
 */
#include "base/os/crash_handler.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/os/env_uv_int.h"
#include "base/os/stack_trace.h"
#include "base/runtime/stack_int.h"
#include "base/runtime/task_root.h"

enum {
    SIGNAL_STACK_BYTES = 256 * 1024,
    TRACE_BYTES = 3000,
    REPORTS_MAX = 256,
    ANSWER_NS_MAX = 2000 * 1000 * 1000,
    ANNOUNCEMENT_NS = 300 * 1000 * 1000, /* The time in which the other nodes should read it. */
    HANDLER_SECONDS_MAX = 5,
    SIGNAL_STATUS_BASE = 128, /* A shell adds this to the signal that has ended a process. */
};

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT};
enum { SIGNAL_COUNT = sizeof fatal_signals / sizeof *fatal_signals };

enum report_state { REPORT_UNUSED, REPORT_POSTED, REPORT_ANNOUNCING, REPORT_SENT };

struct report {
    _Atomic int state;
    struct task_root root;
    struct core_msg message, announcement;
    uint64_t job_id;
    mono_ns lingers_until;
    int fd; /* Once it is sent, the socket that the caller will close, or -1. */
};

static struct {
    struct env *_Atomic env;
    struct crash_config config;
    struct sigaction earlier_actions[SIGNAL_COUNT];
    struct report reports[REPORTS_MAX];
    _Atomic uint32_t begun_count, finished_count; /* They count the threads that have crashed. */
} crash;

static thread_local struct {
    void *signal_stack;
    stack_t earlier_stack; /* A sanitizer has its own. */
    struct task *job;
} thread;

/* ---- reports ---- */

static void record_job(uint64_t id)
{
    uint8_t bytes[sizeof id];
    store_le64(bytes, id);
    int directory = open(crash.config.store_directory, O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return;

    int fd = openat(directory, CRASH_JOBS_FILE, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    close(directory);
    if (fd < 0)
        return;
    (void)!write(fd, bytes, sizeof bytes);
    close(fd);
}

static void announce_job(struct core *core, struct core_msg *message)
{
    struct report *report = container_of(message, struct report, announcement);
    crash.config.announce_job(core, report->job_id);
    report->lingers_until = env_mono_ns(crash.env) + ANNOUNCEMENT_NS;
    report->state = REPORT_SENT;
}

static void send_report(struct core *core, struct core_msg *message)
{
    struct report *report = container_of(message, struct report, message);
    struct task *root = task_root_find(report->root, core);
    const struct sock *sock =
        root && root->caller ? root->caller->report_crash(root->caller) : NULL;
    report->fd = sock ? dup(uv_sock_fd(sock)) : -1;
    if (root) {
        crash.config.describe_root(root);
        report->job_id = crash.config.find_job(root);
    }
    if (!report->job_id) {
        report->state = REPORT_SENT;
        return;
    }

    record_job(report->job_id);
    report->state = REPORT_ANNOUNCING;
    core_post(core->runtime->cores[0], &report->announcement, announce_job);
}

static struct report *post_report(uint32_t index, const struct task *task)
{
    /* This core's turn never ends, so it must wake other cores at once. */
    struct core *core = core_running();
    if (core)
        core->wakes.is_collecting = false;

    if (!task || !task->root.core || index >= REPORTS_MAX)
        return NULL;
    struct report *report = &crash.reports[index];
    report->root = task->root;
    report->state = REPORT_POSTED;
    core_post(task->root.core, &report->message, send_report);
    return report;
}

/* Does for a crashed core what its next turn would have done. The loop writes queued bytes. */
static void serve_reports(struct core *core)
{
    for (struct report *report = crash.reports; report < crash.reports + REPORTS_MAX; report++) {
        if (report->state == REPORT_POSTED && report->root.core == core)
            send_report(core, &report->message);
        if (report->state == REPORT_ANNOUNCING && core->index == 0)
            announce_job(core, &report->announcement);
    }
    uv_run(&((struct uv_core *)core->env_core)->loop, UV_RUN_NOWAIT);
}

/* If the process ended earlier, the caller could notice the loss before it has read the report. */
static bool is_answered(const struct report *report)
{
    return report->state == REPORT_SENT && env_mono_ns(crash.env) >= report->lingers_until &&
           (report->fd < 0 || poll(&(struct pollfd){report->fd, POLLRDHUP}, 1, 0) > 0);
}

/* Waits for the reports of all crashed threads. `core` is NULL unless a fiber has crashed. */
static void await_reports(struct core *core, const struct report *own)
{
    mono_ns until = env_mono_ns(crash.env) + ANSWER_NS_MAX;
    bool is_finished = false;
    while (env_mono_ns(crash.env) < until) {
        if (core)
            serve_reports(core);
        if (!is_finished && (!own || is_answered(own))) {
            is_finished = true;
            crash.finished_count++;
        }
        if (crash.finished_count == crash.begun_count)
            return;
        poll(NULL, 0, 1);
    }
}

/* ---- the signal ---- */

static void unblock(int number)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

static void restore_actions(void)
{
    for (int i = 0; i < SIGNAL_COUNT; i++)
        sigaction(fatal_signals[i], &crash.earlier_actions[i], NULL);
}

static void log_crash(int number, const struct task *task)
{
    char trace[TRACE_BYTES];
    stack_trace_format(trace, sizeof trace);
    crash.env->log->observer = NULL; /* This thread may hold its lock. */
    log_event(crash.env->log, LOG_ERROR, "node_crashed", LOG_I64("signal", number),
              LOG_TEXT("task", task ? task->name : "none"), LOG_TEXT("backtrace", trace));
}

/* The default action of a signal does not end the first process of a container. */
static void end_process(int number)
{
    _exit(SIGNAL_STATUS_BASE + number);
}

static void handle_signal(int number, siginfo_t *info, void *context)
{
    uint32_t index = crash.begun_count++;
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = end_process, .sa_flags = SA_ONSTACK},
              NULL);
    unblock(SIGALRM);
    if (!index)
        alarm(HANDLER_SECONDS_MAX);

    /* Without a running task, no code yields or postpones a write. */
    struct stack_thread *state = stack_thread();
    struct task *task = state->task ? state->task : thread.job;
    struct core *core = task ? task->core : NULL;
    state->task = NULL;
    if (core)
        core->current = NULL;

    log_crash(number, task);
    await_reports(core, post_report(index, task));

    /* A faulting instruction runs again, so that a core file or a sanitizer shows it. */
    restore_actions();
    if (info->si_code > 0)
        return;
    unblock(number);
    raise(number);
    end_process(number);
}

void crash_handler_open(struct env *env, struct crash_config config)
{
    crash.config = config;
    crash.env = env;
    stack_trace_prepare();

    struct sigaction action = {.sa_sigaction = handle_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigfillset(&action.sa_mask);
    for (int i = 0; i < SIGNAL_COUNT; i++)
        sigaction(fatal_signals[i], &action, &crash.earlier_actions[i]);
}

void crash_handler_close(void)
{
    restore_actions();
    crash.env = NULL;
}

void crash_handler_enter_thread(struct task *job)
{
    if (!crash.env)
        return;
    thread.job = job;
    for (int i = 0; i < SIGNAL_COUNT; i++)
        unblock(fatal_signals[i]);

    void *stack = mmap(NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (stack == MAP_FAILED)
        return;
    thread.signal_stack = stack;
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = SIGNAL_STACK_BYTES}, &thread.earlier_stack);
}

void crash_handler_leave_thread(void)
{
    thread.job = NULL;
    if (!thread.signal_stack)
        return;
    sigaltstack(&thread.earlier_stack, NULL);
    munmap(thread.signal_stack, SIGNAL_STACK_BYTES);
}
