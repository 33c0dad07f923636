/* env_uv.h: the env on the operating system, through libuv.
 *
 * Each core is a thread with a uv_loop_t; sockets and the wake-up handle live in it. File reads try
 * the page cache first (preadv2 with RWF_NOWAIT) and go to a worker thread otherwise; every other
 * file operation is a worker job. Workers are started as needed, up to worker_count. Lanes are
 * threads of their own.
 *
 * Timers have the millisecond resolution of libuv's loop: a sleep may end up to 1 ms late, never
 * early.
 *
 * Signals: SIGPIPE is ignored process-wide. All others are main's business.
 *
 * A watchdog thread looks at the cores every 50 ms and, while the log takes debug lines, prints a
 * backtrace of a fiber that held one all that time (SIGRTMIN + 2 to the core's thread).
 *
 * The limit of open files is raised as far as the system allows; a quarter of them is kept for the
 * store (sock_is_surplus). Memory and CPUs are those of the container or unit, where it has limits.
 *
 * Files of this part: env_uv.c (clocks, cores, workers), env_uv_file.c, env_uv_sock.c,
 * env_uv_resolve.c, env_uv_limits.c, env_uv_watch.c.
 */
#ifndef CAIRN_BASE_OS_ENV_UV_H
#define CAIRN_BASE_OS_ENV_UV_H

#include "base/runtime/env.h"

struct env_uv_config {
    const char *root;      /* relative paths start here; must exist; NULL: the current directory */
    uint32_t worker_count; /* 0: CPUs, at least 4 */
    int log_fd;            /* 0: standard error */
    /* The IPv4 address from which connections to 127.0.0.1 are made, or NULL for the default. */
    const char *source_host;
};

MUST_CHECK int env_uv_create(const struct env_uv_config *config, struct env **out, struct err *err);
/* After runtime_join. */
void env_uv_destroy(struct env *env);
/* Returns how many table files may stay open without taking descriptors from clients or the WAL. */
uint32_t env_uv_table_files_max(const struct env *env);

/* Tells builds of the program apart: the same source and tools give the same number, never 0. */
uint64_t env_uv_build(void);

#endif
