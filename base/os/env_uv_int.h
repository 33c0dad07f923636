/* env_uv_int.h: what the files of env_uv share. */
#ifndef CAIRN_BASE_OS_ENV_UV_INT_H
#define CAIRN_BASE_OS_ENV_UV_INT_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <uv.h>

#include "base/os/env_uv.h"
#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "base/runtime/idle_poll.h"
#include "base/runtime/log.h"

enum { UV_SCRATCH_BYTES = 64 * 1024, PORTS_MAX = 64, UV_HELD_MAX = 8 };

struct uv_job {
    struct uv_job *next;
    job_fn *fn;
    void *arg;
};

/* A queue of jobs and the threads that serve it: the worker pool, or a lane (one thread). */
struct uv_queue {
    struct env *env;
    pthread_mutex_t lock;
    /* Idle threads sleep here. A condition variable would cost a third system call for each job,
     * because glibc reacquires the lock as if it were contended. */
    sem_t ready;
    uint32_t wake_count; /* The number of idle threads for which `ready` has been posted. */
    pthread_cond_t quiet; /* no job is queued or runs */
    struct uv_job *head, **tail;
    uint32_t thread_max, thread_count, idle_count, busy_count;
    pthread_t *threads;
    bool stopping;
    char name[16];
};

struct uv_lane {
    struct lane lane;
    struct uv_queue queue;
};

struct uv_watch {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    pthread_t thread;
    bool started, stopping;
    struct uv_core *cores;
};

struct uv_limits {
    uint64_t memory_bytes;
    uint32_t cpus;       /* The quota of CPU time, rounded up. */
    uint32_t millicores; /* The same in thousandths of a CPU. */
    bool is_incomplete;  /* A file that may have a limit could not be opened. */
};

struct env_uv {
    struct env env;
    struct log log;
    int root_fd;
    int log_fd;
    char *root;
    uint32_t cpu_count, files_max;
    struct uv_limits limits;             /* At the start. */
    _Atomic uint64_t group_memory_bytes; /* The last memory limit that could be read, or 0. */
    struct uv_queue workers;
    struct uv_watch watch;
    struct uv_resolver *resolver;
    pthread_mutex_t ports_lock;
    uint16_t ports[PORTS_MAX]; /* this process listens there already */
    int port_count;
    struct sockaddr_in source; /* Its family is 0 unless env_uv_config.source_host was set. */
};

struct uv_core {
    struct core *core;
    uv_loop_t loop;
    int wake_fd; /* An eventfd, to which other threads write to wake the loop. */
    uv_poll_t wake;
    uv_timer_t timer;
    mono_ns armed_at; /* 0 = not */
    pthread_t thread;
    pthread_t self; /* the same, as the thread itself knows it */
    _Atomic int schedstat_fd; /* Of the thread, or -1. */
    bool may_poll;
    struct idle_poll idle;
    mono_ns polled_at;
    bool has_long_work;                /* a fiber gave way in the last turn */
    struct uv_sock *held[UV_HELD_MAX]; /* with a short write that waits for the turn's end */
    uint32_t held_count;
    struct core_defer held_defer;
    struct uv_core *watch_next;
    mono_ns reported_since; /* the stall whose place was printed */
    mono_ns watched_since;  /* what ran when the watchdog looked last, and what the thread had */
    uint64_t watched_cpu;   /* computed by then */
    char scratch[UV_SCRATCH_BYTES]; /* for reads nobody waits for */
};

extern const struct env_ops env_uv_ops;

/* ---- env_uv_watch.c ---- */
void uv_watch_open(struct env_uv *env);
void uv_watch_close(struct env_uv *env);
void uv_watch_add(struct env_uv *env, struct uv_core *uc);
void uv_watch_remove(struct env_uv *env, struct uv_core *uc);
void uv_watch_thread_init(void); /* on a core's thread */

/* ---- env_uv_file.c ---- */
int uv_file_open(struct task *task, struct env *env, const char *path, unsigned flags,
                 enum fs_result *result, struct file **out, struct err *err);
void uv_file_close(struct task *task, struct file *file);
int uv_file_pread(struct task *task, struct file *file, void *out, size_t len, uint64_t at,
                  size_t *got, struct err *err);
int uv_file_pwritev(struct task *task, struct file *file, const struct file_iov *iov, int iov_count,
                    uint64_t at, struct err *err);
int uv_file_sync(struct task *task, struct file *file, struct err *err);
int uv_file_truncate(struct task *task, struct file *file, uint64_t size, struct err *err);
int uv_file_allocate(struct task *task, struct file *file, uint64_t size, struct err *err);
int uv_file_size(struct task *task, struct file *file, uint64_t *out, struct err *err);
int uv_dir_rename(struct task *task, struct env *env, const char *from, const char *to,
                  struct err *err);
int uv_dir_unlink(struct task *task, struct env *env, const char *path, enum fs_result *result,
                  struct err *err);
int uv_dir_mkdir(struct task *task, struct env *env, const char *path, enum fs_result *result,
                 struct err *err);
int uv_dir_rmdir(struct task *task, struct env *env, const char *path, enum fs_result *result,
                 struct err *err);
int uv_dir_sync(struct task *task, struct env *env, const char *path, struct err *err);
int uv_dir_stat(struct task *task, struct env *env, const char *path, enum fs_result *result,
                struct file_stat *out, struct err *err);
int uv_dir_list(struct task *task, struct env *env, const char *path, enum fs_result *result,
                struct fs_entry **out, size_t *count, struct err *err);
int uv_dir_lock(struct task *task, struct env *env, const char *path, enum fs_result *result,
                struct file **out, struct err *err);
int uv_dir_free_space(struct task *task, struct env *env, const char *path, uint64_t *free_bytes,
                      uint64_t *total_bytes, struct err *err);
int uv_zoneinfo(struct task *task, struct env *env, const char *name, struct buf *out,
                enum fs_result *result, struct err *err);

/* ---- env_uv_limits.c ---- */
/* Of the control groups this process is in; 0 = none. root: "" but in tests. */
void uv_limits_read(const char *root, struct uv_limits *out);
/* Raises the limit of open files as far as allowed and returns it. */
uint32_t uv_limits_raise_files(void);
/* How many of them are not for clients: the store must be able to open its next file. */
uint32_t uv_limits_files_kept(uint32_t files_max);

/* ---- env_uv_resolve.c ---- */
enum { UV_ADDRESSES_MAX = 8 };
struct uv_addresses {
    int n;        /* at least 1 */
    bool by_name; /* not by a numeric address */
    struct sockaddr_storage list[UV_ADDRESSES_MAX];
};
struct uv_resolver *uv_resolver_create(void);
/* Lookups that are still in progress keep the resolver alive until they end. */
void uv_resolver_unref(struct uv_resolver *resolver);
/* Numeric addresses at once, names through the system's resolver. */
int uv_resolve(struct task *task, const char *host, uint16_t port, struct uv_addresses *out,
               struct err *err);
/* Where to listen to be reached under that name. */
int uv_resolve_own(struct task *task, const char *host, uint16_t port, struct sockaddr_storage *out,
                   struct err *err);

/* ---- env_uv_sock.c ---- */
int uv_sock_listen(struct task *task, const char *host, uint16_t port, struct listener **out,
                   struct err *err);
int uv_sock_listen_local(struct task *task, const char *path, struct listener **out,
                         struct err *err);
int uv_sock_fd(const struct sock *sock); /* -1: closed */
uint16_t uv_listener_port(struct listener *listener);
int uv_listener_accept(struct task *task, struct listener *listener, struct sock **out,
                       struct err *err);
void uv_listener_close(struct listener *listener);
int uv_sock_connect(struct task *task, const char *host, uint16_t port, struct sock **out,
                    struct err *err);
int uv_sock_read(struct task *task, struct sock *sock, void *out, size_t len, size_t *got,
                 struct err *err);
int uv_sock_write(struct task *task, struct sock *sock, const struct file_iov *iov, int iov_count,
                  struct err *err);
int uv_sock_queue(struct sock *sock, const struct file_iov *iov, int iov_count, struct err *err);
size_t uv_sock_queued_bytes(const struct sock *sock);
void uv_sock_on_readable(struct sock *sock, sock_ready_fn *fn, void *arg);
void uv_sock_shutdown(struct sock *sock);
void uv_sock_close(struct sock *sock);
int uv_sock_move(struct task *task, struct sock *sock, struct core *to, struct sock **out,
                 struct err *err);
const char *uv_sock_peer(const struct sock *sock);
bool uv_sock_is_surplus(const struct sock *sock);
void uv_sock_keepalive(struct sock *sock, const struct sock_keepalive *how);

#endif
