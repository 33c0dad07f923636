#include "base/os/env_uv.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <time.h>
#include <unistd.h>

#include "base/chunk_cache.h"
#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/os/cpu_clock.h"
#include "base/os/crash_handler.h"
#include "base/os/env_uv_int.h"
#include "base/os/helper_int.h"
#include "base/os/process_clock.h"
#include "base/runtime/stack_int.h"

static struct env_uv *of(struct env *env)
{
    return container_of(env, struct env_uv, env);
}

/* ---- clocks, randomness, memory ---- */

static uint64_t read_clock(clockid_t which)
{
    struct timespec ts;
    clock_gettime(which, &ts);
    return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

uint64_t env_thread_cpu_ns(const struct env *env)
{
    return env->ops->mono_ns == env_uv_ops.mono_ns ? read_clock(CLOCK_THREAD_CPUTIME_ID) : 0;
}

uint64_t env_process_cpu_ns(const struct env *env)
{
    return env->ops->mono_ns == env_uv_ops.mono_ns ? read_clock(CLOCK_PROCESS_CPUTIME_ID) : 0;
}

uint32_t env_process_millicores(const struct env *env)
{
    struct uv_limits limits;
    if (env->ops->mono_ns != env_uv_ops.mono_ns)
        return 0;
    uint32_t all = 1000 * container_of(env, const struct env_uv, env)->cpu_count;
    uv_limits_read("", &limits);
    return limits.millicores && limits.millicores < all ? limits.millicores : all;
}

static uint64_t get_mono_ns(struct env *env)
{
    return read_clock(CLOCK_MONOTONIC);
}

static uint64_t get_boot_ns(struct env *env)
{
    return read_clock(CLOCK_BOOTTIME);
}

static uint64_t get_wall_us(struct env *env)
{
    return read_clock(CLOCK_REALTIME) / 1000;
}

static void fill_random(struct env *env, void *out, size_t len)
{
    char *at = out;
    while (len) {
        ssize_t n = getrandom(at, len < 256 ? len : 256, 0);
        if (n < 0) {
            if (errno == EINTR)
                continue;
            fprintf(stderr, "cairn: getrandom: %s\n", strerror(errno));
            abort();
        }
        at += n;
        len -= (size_t)n;
    }
}

/* Returns the part of an address space limit that is left for data. Libraries, thread stacks and
 * the allocator's arenas take about 256 MB of it in an idle node, without using that memory. */
static uint64_t usable_bytes(uint64_t address_space)
{
    const uint64_t reserved = (uint64_t)256 << 20;
    return address_space > 2 * reserved ? address_space - reserved : address_space / 2;
}

static void get_memory(struct env *env, struct env_memory *out)
{
    *out = (struct env_memory){0};
    FILE *f = fopen("/proc/self/statm", "re");
    if (f) {
        unsigned long total = 0, resident = 0;
        if (fscanf(f, "%lu %lu", &total, &resident) == 2)
            out->resident_bytes = (uint64_t)resident * (uint64_t)sysconf(_SC_PAGESIZE);
        fclose(f);
    }
    struct sysinfo info; /* /proc/meminfo is hidden from a unit with ProcSubset=pid */
    if (sysinfo(&info) == 0)
        out->system_total_bytes = (uint64_t)info.totalram * info.mem_unit;
    f = fopen("/proc/meminfo", "re");
    if (f) {
        char line[128];
        unsigned long long kb;
        while (fgets(line, sizeof line, f)) {
            if (sscanf(line, "MemTotal: %llu kB", &kb) == 1)
                out->system_total_bytes = kb * 1024;
        }
        fclose(f);
    }
    struct uv_limits limits;
    uv_limits_read("", &limits);
    if (!limits.is_incomplete)
        of(env)->group_memory_bytes = limits.memory_bytes;
    uint64_t allowed = of(env)->group_memory_bytes;
    if (allowed && allowed < out->system_total_bytes)
        out->system_total_bytes = allowed;
    struct rlimit space; /* ulimit -v */
    if (getrlimit(RLIMIT_AS, &space) == 0 && usable_bytes(space.rlim_cur) < out->system_total_bytes)
        out->system_total_bytes = usable_bytes(space.rlim_cur);
}

/* The second number in the schedstat file of a thread is its time in the run queue. */
static uint64_t get_cpu_wait(struct env *env, struct core *core)
{
    const struct uv_core *uc = core->env_core;
    int fd = uc ? atomic_load(&uc->schedstat_fd) : -1;
    char text[96] = "";
    if (fd < 0 || pread(fd, text, sizeof text - 1, 0) <= 0)
        return 0;
    const char *space = strchr(text, ' ');
    return space ? strtoull(space, NULL, 10) : 0;
}

static uint32_t get_cpu_count(struct env *env)
{
    return of(env)->cpu_count;
}

static void write_log(struct env *env, const char *line, size_t len)
{
    while (len) {
        ssize_t n = write(of(env)->log_fd, line, len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return; /* there is nowhere left to complain */
        line += n;
        len -= (size_t)n;
    }
}

static void sleep_thread(struct env *env, uint64_t ns)
{
    struct timespec ts = {(time_t)(ns / 1000000000u), (long)(ns % 1000000000u)};
    while (nanosleep(&ts, &ts) != 0 && errno == EINTR)
        ;
}

/* ---- job queues ---- */

static void *serve_queue(void *arg)
{
    struct uv_queue *q = arg;
    struct task task;
    task_init_thread(&task, q->env);
    crash_handler_enter_thread(&task);
    pthread_mutex_lock(&q->lock);
    for (;;) {
        while (!q->head && !q->stopping) {
            q->idle_count++;
            pthread_mutex_unlock(&q->lock);
            while (sem_wait(&q->ready) != 0 && errno == EINTR)
                continue;
            pthread_mutex_lock(&q->lock);
            q->idle_count--;
            q->wake_count--;
        }
        struct uv_job *job = q->head;
        if (!job)
            break;
        q->head = job->next;
        if (!q->head)
            q->tail = &q->head;
        q->busy_count++;
        pthread_mutex_unlock(&q->lock);
        job->fn(&task, job->arg);
        free(job);
        pthread_mutex_lock(&q->lock);
        q->busy_count--;
        if (!q->head && !q->busy_count)
            pthread_cond_broadcast(&q->quiet);
    }
    pthread_mutex_unlock(&q->lock);
    stack_pool_empty(&stack_thread()->segments);
    crash_handler_leave_thread();
    return NULL;
}

/* With the lock held. The thread's failure to start matters only if there is none at all. */
static bool add_thread(struct uv_queue *q)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool ok = pthread_create(&q->threads[q->thread_count], NULL, serve_queue, q) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (ok) {
        pthread_setname_np(q->threads[q->thread_count], q->name);
        q->thread_count++;
    }
    return ok;
}

static void open_queue(struct uv_queue *q, struct env *env, const char *name, uint32_t thread_max)
{
    *q = (struct uv_queue){.env = env, .thread_max = thread_max};
    q->tail = &q->head;
    snprintf(q->name, sizeof q->name, "%s", name);
    pthread_mutex_init(&q->lock, NULL);
    sem_init(&q->ready, 0, 0);
    pthread_cond_init(&q->quiet, NULL);
    q->threads = mem_zalloc(thread_max, sizeof *q->threads);
}

static void push_job(struct uv_queue *q, job_fn *fn, void *arg)
{
    struct uv_job *job = mem_alloc(sizeof *job);
    *job = (struct uv_job){.fn = fn, .arg = arg};
    pthread_mutex_lock(&q->lock);
    *q->tail = job;
    q->tail = &job->next;
    bool wakes = q->idle_count > q->wake_count;
    q->wake_count += wakes;
    if (!q->idle_count && q->thread_count < q->thread_max && !add_thread(q) && !q->thread_count) {
        fprintf(stderr, "cairn: cannot start a worker thread: %s\n", strerror(errno));
        abort();
    }
    pthread_mutex_unlock(&q->lock);
    if (wakes) /* only now: it may run at once on this CPU, and needs the lock first */
        sem_post(&q->ready);
}

static void wait_quiet(struct uv_queue *q)
{
    pthread_mutex_lock(&q->lock);
    while (q->head || q->busy_count)
        pthread_cond_wait(&q->quiet, &q->lock);
    pthread_mutex_unlock(&q->lock);
}

static void close_queue(struct uv_queue *q)
{
    pthread_mutex_lock(&q->lock);
    q->stopping = true;
    for (; q->wake_count < q->idle_count; q->wake_count++)
        sem_post(&q->ready);
    pthread_mutex_unlock(&q->lock);
    for (uint32_t i = 0; i < q->thread_count; i++)
        pthread_join(q->threads[i], NULL);
    free(q->threads);
    sem_destroy(&q->ready);
    pthread_cond_destroy(&q->quiet);
    pthread_mutex_destroy(&q->lock);
}

static void post_job(struct env *env, job_fn *fn, void *arg)
{
    push_job(&of(env)->workers, fn, arg);
}

static int open_lane(struct env *env, const char *name, struct lane **out, struct err *err)
{
    struct uv_lane *lane = calloc(1, sizeof *lane);
    if (!lane)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    lane->lane.env = env;
    open_queue(&lane->queue, env, name, 1);
    pthread_mutex_lock(&lane->queue.lock);
    bool ok = add_thread(&lane->queue);
    pthread_mutex_unlock(&lane->queue.lock);
    if (!ok) {
        close_queue(&lane->queue);
        free(lane);
        return err_set(err, ERR_INSUFFICIENT_RESOURCES, "could not start thread \"%s\"", name);
    }
    *out = &lane->lane;
    return 0;
}

static void post_lane(struct lane *lane, job_fn *fn, void *arg)
{
    push_job(&container_of(lane, struct uv_lane, lane)->queue, fn, arg);
}

static void join_lane(struct task *task, void *arg)
{
    struct uv_lane *lane = arg;
    close_queue(&lane->queue);
    free(lane);
}

static void close_lane(struct task *task, struct lane *lane)
{
    job_run(task, join_lane, container_of(lane, struct uv_lane, lane));
}

/* ---- cores ---- */

/* Resets the wake-up descriptor. The loop looks for messages after each iteration anyway. */
static void on_wake(uv_poll_t *poll, int status, int events)
{
    eventfd_t count;
    eventfd_read(container_of(poll, struct uv_core, wake)->wake_fd, &count);
}

/* Creates the event loop and the descriptor through which other threads wake it. Returns 0 or a
 * libuv error.
 *
 * uv_async_t is not used, because before libuv 1.45 the woken thread spins until uv_async_send has
 * returned. If that thread has preempted the sender on one CPU, it spins in vain, which triples the
 * cost of a message between cores on a busy machine. */
static int open_loop(struct uv_core *uc)
{
    uc->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (uc->wake_fd < 0)
        return uv_translate_sys_error(errno);
    int rc = uv_loop_init(&uc->loop);
    if (!rc && (rc = uv_poll_init(&uc->loop, &uc->wake, uc->wake_fd)))
        uv_loop_close(&uc->loop);
    if (rc) {
        close(uc->wake_fd);
        return rc;
    }
    uv_poll_start(&uc->wake, UV_READABLE, on_wake);
    return 0;
}

static void on_timer(uv_timer_t *timer)
{
    ((struct uv_core *)timer->data)->armed_at = 0;
    /* libuv runs timers before it polls: without this the poll that follows would sleep without
     * bound. */
    uv_stop(timer->loop);
}

static void arm_timer(struct uv_core *uc)
{
    mono_ns at = core_next_deadline(uc->core);
    if (at == TASK_FOREVER) {
        if (uc->armed_at) {
            uv_timer_stop(&uc->timer);
            uc->armed_at = 0;
        }
        return;
    }
    if (at == uc->armed_at)
        return;
    mono_ns now = env_mono_ns(uc->core->env);
    uint64_t ms = at > now ? (at - now + 999999) / 1000000 : 0;
    uv_update_time(&uc->loop);
    uv_timer_start(&uc->timer, on_timer, ms, 0);
    uc->armed_at = at;
}

/* Notes what the turn tells about the load. */
static bool take_turn(struct uv_core *uc)
{
    struct core *core = uc->core;
    const struct core_stats *stats = &core->stats;
    uint64_t work = stats->switches + stats->messages, yields = stats->yields;
    bool more = core_turn(core);
    if (stats->switches + stats->messages != work)
        idle_poll_note_work(&uc->idle, core->turn_start, core->now);
    uc->has_long_work = stats->yields != yields;
    return more;
}

/* True: once more around the loop instead of sleeping. */
static bool keep_polling(struct uv_core *uc)
{
    struct env *env = uc->core->env;
    if (!uc->may_poll || !idle_poll_is_worthwhile(&uc->idle, uc->core->now))
        return false;
    mono_ns offered = env_mono_ns(env);
    sched_yield();
    mono_ns back = env_mono_ns(env);
    idle_poll_note_offer(&uc->idle, offered, back);
    /* A longer time since the last poll or work means that another thread had the CPU. */
    mono_ns since = uc->polled_at > uc->idle.idle_since ? uc->polled_at : uc->idle.idle_since;
    if (back - since < IDLE_POLL_NS / 10)
        uc->core->stats.polled_ns += back - since;
    uc->polled_at = back;
    return true;
}

static void close_handle(uv_handle_t *handle, void *arg)
{
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

static void *run_core(void *arg)
{
    struct uv_core *uc = arg;
    struct core *core = uc->core;
    core->scheduler_fiber = stack_san_fiber_current();
    uc->schedstat_fd = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
    if (OPTIMIZATION(arena_chunk_cache))
        chunk_cache_open();
    uv_watch_thread_init();
    crash_handler_enter_thread(NULL);
    uv_watch_add(of(core->env), uc);
    for (;;) {
        bool more = take_turn(uc);
        if (core_should_end(core))
            break;
        if (more || keep_polling(uc)) {
            uv_run(&uc->loop, UV_RUN_NOWAIT);
            continue;
        }
        arm_timer(uc);
        if (!core_prepare_sleep(core))
            continue;
        uv_run(&uc->loop, UV_RUN_ONCE);
        core_woke(core);
    }
    uv_watch_remove(of(core->env), uc);
    helper_pool_close();
    /* Sockets that were closed finish; the loop itself stays until the other cores ended too. */
    uv_close((uv_handle_t *)&uc->timer, NULL);
    uv_run(&uc->loop, UV_RUN_NOWAIT);
    stack_pool_empty(&stack_thread()->segments);
    stack_pool_empty(&stack_thread()->stacks);
    chunk_cache_close();
    crash_handler_leave_thread();
    return NULL;
}

static int start_core(struct env *env, struct core *core, struct err *err)
{
    struct uv_core *uc = calloc(1, sizeof *uc);
    if (!uc)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    uc->core = core;
    uc->schedstat_fd = -1;
    core->env_core = uc;
    uint32_t cores = core->runtime->serving_count;
    /* Under a quota, time spent polling would be missing for work. */
    uc->may_poll = core->index < cores && cores < of(env)->cpu_count && !of(env)->limits.cpus;
    int rc = open_loop(uc);
    if (rc) {
        free(uc);
        return err_set(err, ERR_INSUFFICIENT_RESOURCES, "could not start an event loop: %s",
                       uv_strerror(rc));
    }
    uv_timer_init(&uc->loop, &uc->timer);
    uc->timer.data = uc;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&uc->thread, NULL, run_core, uc);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc) {
        uv_close((uv_handle_t *)&uc->wake, NULL);
        uv_close((uv_handle_t *)&uc->timer, NULL);
        uv_run(&uc->loop, UV_RUN_DEFAULT);
        uv_loop_close(&uc->loop);
        close(uc->wake_fd);
        free(uc);
        core->env_core = NULL;
        return err_set(err, ERR_INSUFFICIENT_RESOURCES, "could not start a thread: %s",
                       strerror(rc));
    }
    char name[16];
    snprintf(name, sizeof name, "core-%u", core->index);
    pthread_setname_np(uc->thread, name);
    return 0;
}

static void wake_core(struct env *env, struct core *core)
{
    struct uv_core *uc = core->env_core;
    eventfd_write(uc->wake_fd, 1);
}

static void join_core(struct env *env, struct core *core)
{
    struct uv_core *uc = core->env_core;
    pthread_join(uc->thread, NULL);
}

static void free_core(struct env *env, struct core *core)
{
    struct uv_core *uc = core->env_core;
    /* A worker may still be in the core_post that ended the core's last wait. */
    wait_quiet(&of(env)->workers);
    uv_walk(&uc->loop, close_handle, NULL);
    uv_run(&uc->loop, UV_RUN_DEFAULT);
    uv_loop_close(&uc->loop);
    close(uc->wake_fd);
    if (uc->schedstat_fd >= 0)
        close(uc->schedstat_fd);
    free(uc);
    core->env_core = NULL;
}

/* ---- life ---- */

const struct env_ops env_uv_ops = {
    .mono_ns = get_mono_ns,
    .boot_ns = get_boot_ns,
    .wall_us = get_wall_us,
    .random = fill_random,
    .memory = get_memory,
    .cpu_count = get_cpu_count,
    .cpu_wait_ns = get_cpu_wait,
    .zoneinfo = uv_zoneinfo,
    .log_write = write_log,
    .core_start = start_core,
    .core_wake = wake_core,
    .core_join = join_core,
    .core_free = free_core,
    .thread_sleep = sleep_thread,
    .job_post = post_job,
    .lane_open = open_lane,
    .lane_post = post_lane,
    .lane_close = close_lane,
    .file_open = uv_file_open,
    .file_close = uv_file_close,
    .file_pread = uv_file_pread,
    .file_pwritev = uv_file_pwritev,
    .file_sync = uv_file_sync,
    .file_truncate = uv_file_truncate,
    .file_allocate = uv_file_allocate,
    .file_size = uv_file_size,
    .fs_rename = uv_dir_rename,
    .fs_unlink = uv_dir_unlink,
    .fs_mkdir = uv_dir_mkdir,
    .fs_rmdir = uv_dir_rmdir,
    .fs_sync_dir = uv_dir_sync,
    .fs_stat = uv_dir_stat,
    .fs_list = uv_dir_list,
    .fs_lock = uv_dir_lock,
    .fs_free_space = uv_dir_free_space,
    .sock_listen = uv_sock_listen,
    .listener_port = uv_listener_port,
    .listener_accept = uv_listener_accept,
    .listener_close = uv_listener_close,
    .sock_connect = uv_sock_connect,
    .sock_read = uv_sock_read,
    .sock_write = uv_sock_write,
    .sock_queue = uv_sock_queue,
    .sock_queued_bytes = uv_sock_queued_bytes,
    .sock_on_readable = uv_sock_on_readable,
    .sock_shutdown = uv_sock_shutdown,
    .sock_close = uv_sock_close,
    .sock_move = uv_sock_move,
    .sock_peer = uv_sock_peer,
    .sock_is_surplus = uv_sock_is_surplus,
    .sock_keepalive = uv_sock_keepalive,
};

int env_uv_create(const struct env_uv_config *config, struct env **out, struct err *err)
{
    const char *root = config->root ? config->root : ".";
    struct sockaddr_in source = {0};
    if (config->source_host && uv_ip4_addr(config->source_host, 0, &source))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"%s\" is not an IPv4 address",
                       config->source_host);
    int root_fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root_fd < 0)
        return err_set(err, ERR_IO_ERROR, "could not open directory \"%s\": %s", root,
                       strerror(errno));
    struct env_uv *env = mem_zalloc(1, sizeof *env);
    env->env.ops = &env_uv_ops;
    env->env.log = &env->log;
    env->root = mem_strdup(root);
    env->root_fd = root_fd;
    env->source = source;
    env->log_fd = config->log_fd ? config->log_fd : STDERR_FILENO;
    env->cpu_count = (uint32_t)uv_available_parallelism();
    env->files_max = uv_limits_raise_files();
    uv_limits_read("", &env->limits);
    if (env->limits.cpus && env->limits.cpus < env->cpu_count)
        env->cpu_count = env->limits.cpus;
    log_init(&env->log, &env->env, 0);
    pthread_mutex_init(&env->ports_lock, NULL);
    uint32_t workers = config->worker_count ? config->worker_count : env->cpu_count;
    if (!config->worker_count && workers < 4)
        workers = 4;
    open_queue(&env->workers, &env->env, "worker", workers);
    uv_watch_open(env);
    env->resolver = uv_resolver_create();
    signal(SIGPIPE, SIG_IGN);
    *out = &env->env;
    return 0;
}

void env_uv_destroy(struct env *base)
{
    struct env_uv *env = of(base);
    uv_watch_close(env);
    uv_resolver_unref(env->resolver);
    close_queue(&env->workers);
    pthread_mutex_destroy(&env->ports_lock);
    close(env->root_fd);
    free(env->root);
    free(env);
}
