/* helper_pool.c: starts, shares and ends the helper processes of one thread.
 *
 * Calls take turns for a few slots, so that many sessions need few processes. Short statements have
 * their own lane of slots, and a long call gives its slot up.
 */
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/os/helper_int.h"
#include "base/os/mem_trim.h"
#include "base/runtime/fair_queue.h"

enum {
    LANE_COUNT = 2,
    /* A long statement waits if its core runs this many calls, and a short one at twice as many. */
    CALLS_MAX = 16,
    KEPT_IDLE_COUNT = 2,
    KEPT_BYTES_MAX = 64 << 20,
    /* Two steps of niceness take a third off the weight of a process. */
    NICENESS_FIRST = 5,
    NICENESS_STEP = 2,
};
#define SWEEP_NS UINT64_C(1000000000)
#define WORN_LIFETIME_NS (10 * SWEEP_NS)
#define IDLE_NS_MAX (300 * SWEEP_NS)

struct helper_lane {
    struct list waiters;
    uint32_t used_slot_count;
};

struct waiter {
    struct list_node link;
    struct task *fiber;
};

struct helper_pool {
    int owner_pid;    /* It is 0 before the first call. */
    struct list idle; /* The most recently used helper comes first. */
    struct helper_lane lanes[LANE_COUNT];
    uint32_t call_count;
    struct core *core;
    struct core_timer sweep_timer;
};

static thread_local struct helper_pool pool;

/* ---- processes ---- */

struct launch {
    int fd, pid;
    int failure; /* An errno value. */
};

/* All signals are blocked, so that one for the node's process group does not fail a statement. */
static void spawn(struct task *task, void *arg)
{
    struct launch *launch = arg;
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, launch->fd, STDIN_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
#if __GLIBC_PREREQ(2, 34)
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
#endif

    posix_spawnattr_t attributes;
    sigset_t all;
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);

    launch->failure = posix_spawn(&launch->pid, "/proc/self/exe", &actions, &attributes,
                                  (char *[]){HELPER_NAME, NULL}, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
}

static void run_blocking(struct task *fiber, job_fn *fn, void *arg)
{
    if (fiber)
        job_run(fiber, fn, arg);
    else
        fn(NULL, arg);
}

static void reap(struct task *task, void *arg)
{
    struct helper *helper = arg;
    while (helper->pid && waitpid(helper->pid, &helper->status, 0) < 0 && errno == EINTR)
        continue;
    helper->pid = 0;
    helper_pool_set_resident(helper, 0);
}

static void reap_and_free(struct task *task, void *arg)
{
    reap(task, arg);
    free(arg);
}

static void on_closed(uv_handle_t *handle)
{
    struct helper *helper = container_of(handle, struct helper, poll);
    job_post(helper->core->env, reap_and_free, helper);
}

static void destroy(struct helper *helper)
{
    list_remove(&helper->link);
    if (helper->pid)
        kill(helper->pid, SIGKILL);

    int fd = helper->fd;
    if (helper->core)
        uv_close((uv_handle_t *)&helper->poll, on_closed);
    else
        reap_and_free(NULL, helper);
    close(fd);
}

static void on_ready(uv_poll_t *handle, int status, int events)
{
    struct helper *helper = container_of(handle, struct helper, poll);
    if (helper->waiter)
        task_wake(helper->waiter);
    else if (list_node_is_in(&helper->link)) /* An idle helper sends nothing, so it has ended. */
        destroy(helper);
    else
        uv_poll_stop(handle);
}

void helper_pool_watch(struct helper *helper, int events)
{
    if (events != helper->events || !uv_is_active((uv_handle_t *)&helper->poll))
        uv_poll_start(&helper->poll, events, on_ready);
    helper->events = events;
}

static struct helper *refuse_start(int failure, struct err *err)
{
    err_set(err, ERR_INSUFFICIENT_RESOURCES, "could not start a helper process: %s",
            strerror(failure));
    return NULL;
}

static struct helper *start_helper(struct task *fiber, struct err *err)
{
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds))
        return refuse_start(errno, err);
    struct launch launch = {.fd = fds[1]};
    run_blocking(fiber, spawn, &launch);
    close(fds[1]);

    struct helper *helper = mem_zalloc(1, sizeof *helper);
    list_node_init(&helper->link);
    helper->fd = fds[0];
    helper->pid = launch.failure ? 0 : launch.pid;
    if (fiber && !launch.failure) {
        struct uv_core *uc = fiber->core->env_core;
        launch.failure = -uv_poll_init(&uc->loop, &helper->poll, helper->fd);
    }
    if (launch.failure) {
        destroy(helper);
        return refuse_start(launch.failure, err);
    }

    if (fiber) {
        pool.core = helper->core = fiber->core;
        helper->started_at = fiber->core->now;
    }
    return helper;
}

void helper_pool_set_resident(struct helper *helper, uint64_t bytes)
{
    if (bytes != helper->resident_bytes)
        mem_trim_count_children((int64_t)(bytes - helper->resident_bytes));
    helper->resident_bytes = bytes;
}

void helper_pool_demote(struct helper *helper)
{
    int niceness = NICENESS_FIRST + NICENESS_STEP * ((int)pool.call_count - 1);
    setpriority(PRIO_PROCESS, (id_t)helper->pid, getpriority(PRIO_PROCESS, 0) + niceness);
    helper->is_demoted = true;
}

/* ---- idle helpers ---- */

/* A priority cannot be raised again, and a library may leak. Such a helper is replaced, but seldom
 * enough that starting processes takes little time. */
static bool is_worn(const struct helper *helper)
{
    return (helper->is_demoted || helper->resident_bytes > KEPT_BYTES_MAX) &&
           helper->core->now - helper->started_at > WORN_LIFETIME_NS;
}

static void sweep(struct core *core, struct core_timer *timer)
{
    uint32_t count = 0;
    bool is_memory_short = mem_budget_pressure() >= MEM_PRESSURE_SHRINK;
    list_each_safe(struct helper, helper, &pool.idle, link)
    {
        bool is_surplus = ++count > KEPT_IDLE_COUNT || is_memory_short;
        uint64_t idle_ns = core->now - helper->idle_since;
        if (is_worn(helper) || idle_ns > (is_surplus ? SWEEP_NS : IDLE_NS_MAX))
            destroy(helper);
    }
    if (!list_is_empty(&pool.idle))
        core_timer_start(core, timer, core->now + SWEEP_NS);
}

static void open_pool(void)
{
    pool = (struct helper_pool){.owner_pid = getpid()};
    list_init(&pool.idle);
    for (int i = 0; i < LANE_COUNT; i++)
        list_init(&pool.lanes[i].waiters);
    core_timer_init(&pool.sweep_timer, sweep);
}

void helper_pool_close(void)
{
    if (!pool.core)
        return;
    core_timer_stop(pool.core, &pool.sweep_timer);
    list_each_safe(struct helper, helper, &pool.idle, link) destroy(helper);
}

/* ---- turns ---- */

/* The second lane is that of short statements, which may still run when the first is full. */
static bool has_room(const struct helper_lane *lane)
{
    return lane->used_slot_count < OPTIMIZATION(helper_slots) &&
           pool.call_count < CALLS_MAX * (1 + (lane - pool.lanes));
}

static void wake_waiters(void)
{
    for (int i = 0; i < LANE_COUNT; i++) {
        struct list_node *first = list_first(&pool.lanes[i].waiters);
        if (first && has_room(&pool.lanes[i]))
            task_wake(container_of(first, struct waiter, link)->fiber);
    }
}

static int take_slot(struct task *fiber, struct helper_lane *lane, struct err *err)
{
    struct waiter self = {.fiber = fiber};
    int rc = 0;
    list_push_back(&lane->waiters, &self.link);
    while (fiber && !rc && (list_first(&lane->waiters) != &self.link || !has_room(lane)))
        if (task_park(fiber, TASK_FOREVER) == PARK_CANCELED)
            rc = task_cancel_error(fiber, err);
    list_remove(&self.link);

    lane->used_slot_count += !rc;
    pool.call_count += !rc;
    wake_waiters();
    return rc;
}

void helper_pool_free_slot(struct helper *helper)
{
    if (helper->lane)
        helper->lane->used_slot_count--;
    helper->lane = NULL;
    wake_waiters();
}

static void end_call(struct helper *helper)
{
    pool.call_count--;
    helper_pool_free_slot(helper);
}

struct helper *helper_pool_take(struct task *fiber, struct err *err)
{
    /* A simulator that has forked must not use the helpers of its parent. */
    if (!pool.owner_pid || (!fiber && pool.owner_pid != getpid()))
        open_pool();
    struct helper_lane *lane = &pool.lanes[fiber && fiber->band <= FAIR_BAND_SHORT];
    if (take_slot(fiber, lane, err))
        return NULL;

    struct list_node *idle = list_pop_front(&pool.idle);
    struct helper *helper =
        idle ? container_of(idle, struct helper, link) : start_helper(fiber, err);
    if (helper)
        helper->lane = lane;
    else
        end_call(&(struct helper){.lane = lane});
    return helper;
}

void helper_pool_release(struct helper *take_helper)
{
    struct core *core = take_helper->core;
    end_call(take_helper);
    list_push_front(&pool.idle, &take_helper->link);
    if (!core)
        return;

    helper_pool_watch(take_helper, UV_READABLE);
    take_helper->idle_since = core->now;
    if (is_worn(take_helper))
        destroy(take_helper);
    else if (!core_timer_is_armed(&pool.sweep_timer))
        core_timer_start(core, &pool.sweep_timer, core->now + SWEEP_NS);
}

int helper_pool_discard(struct task *fiber, struct helper *take_helper)
{
    kill(take_helper->pid, SIGKILL);
    run_blocking(fiber, reap, take_helper);

    int status = take_helper->status;
    end_call(take_helper);
    destroy(take_helper);
    return status;
}
