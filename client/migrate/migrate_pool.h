/* migrate_pool.h: threads that read the source at one snapshot, and have a target session each. */
#ifndef CAIRN_CLIENT_MIGRATE_MIGRATE_POOL_H
#define CAIRN_CLIENT_MIGRATE_MIGRATE_POOL_H

#include <pthread.h>
#include <stdatomic.h>

#include "client/migrate/migrate_int.h"

struct migrate_worker {
    struct migrate_pool *pool;
    struct migrate_sql source, target;
    pthread_t thread;
    struct err err;
};

struct migrate_pool {
    /* The caller sets these three fields, and zeroes the others. */
    int (*run)(struct migrate_worker *worker, size_t task, struct err *err);
    void *context;
    size_t task_count;

    uint64_t lsn; /* The snapshot has exactly the commits before this position. */
    const struct migrate *import;
    struct migrate_worker *workers;
    size_t worker_count, started_count;
    atomic_size_t next_task, finished_count, running_count, row_count;
};

/* Connects the workers and takes the snapshot. The caller closes the pool even after a failure. */
int migrate_pool_open(struct migrate_pool *pool, struct migrate *m, struct err *err) MUST_CHECK;
/* Runs all tasks and prints their progress. Meanwhile, it applies changes if `is_following`. */
int migrate_pool_run(struct migrate_pool *pool, struct migrate *m, const char *step,
                     bool is_following, struct err *err) MUST_CHECK;
void migrate_pool_close(struct migrate_pool *pool);

#endif
