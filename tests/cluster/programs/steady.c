/* steady.so: makes the work of a node under callgrind independent of the machine's speed and load.
 *
 * - The clocks advance by a microsecond at each reading, and by the timeout of each poll that has
 *   waited in vain. Timers and time slices thus follow the work, and not the real time.
 * - The client and the disk are always slower than the node. A poll that does not wait finds
 *   nothing, and a sync takes a while. Each still makes one system call.
 *
 * Reading the FIFO $STEADY_FIFO ends a window of counting and begins the next. The read returns
 * when callgrind has written the window's profile.
 */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

enum {
    MILLISECOND_NS = 1000000,
    SECOND_NS = 1000000000,
    READING_NS = 1000,
    SYNC_NS = 2 * MILLISECOND_NS,
    PATIENCE_MS = 500, /* While counting, the client and the disk get this long to beat a timer. */
    THREAD_PAUSE_SECONDS = 30,
};

static time_t start_seconds[CLOCK_BOOTTIME + 1];
static _Atomic int64_t elapsed_ns;
static atomic_bool is_steady, is_counting;

static int read_real_clock(clockid_t clock, struct timespec *out)
{
    return (int)syscall(SYS_clock_gettime, clock, out);
}

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
    if (!is_steady || clock_id < 0 || clock_id > CLOCK_BOOTTIME)
        return read_real_clock(clock_id, tp);

    /* Outside of callgrind, only these clocks cost a system call. */
    if (clock_id == CLOCK_PROCESS_CPUTIME_ID || clock_id == CLOCK_THREAD_CPUTIME_ID)
        read_real_clock(clock_id, tp);

    int64_t ns = atomic_fetch_add(&elapsed_ns, READING_NS);
    *tp = (struct timespec){start_seconds[clock_id] + ns / SECOND_NS, ns % SECOND_NS};
    return 0;
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    int patience_ms = is_counting && timeout > 0 ? PATIENCE_MS : 0;
    int count = epoll_pwait(epfd, events, maxevents, timeout + patience_ms, NULL);
    if (count == 0)
        elapsed_ns += (int64_t)timeout * MILLISECOND_NS;

    /* Events are level-triggered, so the next poll reports them again. */
    return is_counting && timeout == 0 ? 0 : count;
}

int fdatasync(int fildes)
{
    nanosleep(&(struct timespec){.tv_nsec = SYNC_NS}, NULL);
    return 0;
}

/* The watchdog and jemalloc pause here. For the kernel, their deadlines may have passed already. */
int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                           const struct timespec *abstime)
{
    struct timespec until;
    read_real_clock(CLOCK_MONOTONIC, &until);
    until.tv_sec += THREAD_PAUSE_SECONDS;
    return pthread_cond_clockwait(cond, mutex, CLOCK_MONOTONIC, &until);
}

static void *serve_fifo(void *path)
{
    for (;;) {
        /* The FIFO is replaced each time, so that a slow reader cannot end two windows. */
        int fd = open(path, O_WRONLY | O_CLOEXEC);
        if (fd < 0 || unlink(path) || mkfifo(path, S_IRUSR | S_IWUSR))
            abort();

        is_counting = true;
        CALLGRIND_START_INSTRUMENTATION;
        CALLGRIND_DUMP_STATS;
        close(fd);
    }
}

__attribute__((constructor)) static void start(void)
{
    /* The programs that launch callgrind load this library too. */
    if (!RUNNING_ON_VALGRIND)
        return;

    for (clockid_t clock = 0; clock <= CLOCK_BOOTTIME; clock++) {
        struct timespec now;
        read_real_clock(clock, &now);
        start_seconds[clock] = now.tv_sec + 1;
    }
    is_steady = true;

    /* The node expects that only its main thread receives signals. */
    char *path = getenv("STEADY_FIFO");
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (!path || pthread_create(&thread, NULL, serve_fifo, path))
        abort();
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
