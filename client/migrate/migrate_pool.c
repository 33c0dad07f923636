/* migrate_pool.c: shares the snapshot of a temporary slot among threads. */
#include "client/migrate/migrate_pool.h"

#include <poll.h>

enum { PROGRESS_MS = 2000, POLL_MS = 10 };

static int share_snapshot(struct migrate_pool *pool, struct migrate *m, struct migrate_sql *sender,
                          struct err *err)
{
    /* The slot waits for all transactions, and a prepared one may never end by itself. */
    if (migrate_sql_run(&m->source, err,
                        "SELECT gid FROM pg_prepared_xacts ORDER BY prepared LIMIT 1"))
        return err->code;
    if (PQntuples(m->source.result))
        migrate_print("note", "Waiting until the prepared transaction \"%s\" has ended in %s.",
                      migrate_sql_text(&m->source, 0, 0), m->source.server);

    if (migrate_sql_open(sender, m, MIGRATE_REPLICATION, err) ||
        migrate_sql_run(
            sender, err,
            "CREATE_REPLICATION_SLOT %s_snapshot TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT",
            m->slot) ||
        migrate_sql_run(&m->source, err, "SELECT '%s'::pg_lsn - '0/0'",
                        migrate_sql_text(sender, 0, 1)))
        return err->code;
    pool->lsn = (uint64_t)migrate_sql_number(&m->source, 0, 0);
    for (size_t i = 0; i < pool->worker_count; i++)
        if (migrate_sql_run(&pool->workers[i].source, err,
                            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION "
                            "SNAPSHOT '%s'; %s",
                            migrate_sql_text(sender, 0, 2), m->search_path_sql))
            return err->code;
    return migrate_sql_run(sender, err, "DROP_REPLICATION_SLOT %s_snapshot", m->slot);
}

int migrate_pool_open(struct migrate_pool *pool, struct migrate *m, struct err *err)
{
    size_t jobs = (size_t)m->options->jobs;
    pool->import = m;
    pool->worker_count = jobs < pool->task_count ? jobs : pool->task_count;
    pool->workers = arena_array(&m->arena, struct migrate_worker, jobs);
    for (size_t i = 0; i < pool->worker_count; i++) {
        struct migrate_worker *w = &pool->workers[i];
        w->pool = pool;
        if (migrate_sql_open(&w->source, m, MIGRATE_SOURCE, err) ||
            migrate_sql_open(&w->target, m, MIGRATE_TARGET, err))
            return err->code;
    }
    struct migrate_sql sender = {0};
    int rc = share_snapshot(pool, m, &sender, err);
    migrate_sql_close(&sender);
    return rc;
}

static void *work(void *argument)
{
    struct migrate_worker *w = argument;
    struct migrate_pool *pool = w->pool;
    for (size_t task; (task = pool->next_task++) < pool->task_count; pool->finished_count++)
        if (pool->run(w, task, &w->err))
            pool->next_task = pool->task_count;
    /* The main thread may be waiting for one of this worker's table locks. */
    migrate_sql_close(&w->source);
    migrate_sql_close(&w->target);
    pool->running_count--;
    return NULL;
}

int migrate_pool_run(struct migrate_pool *pool, struct migrate *m, const char *step,
                     bool is_following, struct err *err)
{
    int rc = 0;
    pool->running_count = pool->worker_count;
    while (!rc && pool->started_count < pool->worker_count) {
        struct migrate_worker *w = &pool->workers[pool->started_count];
        if (pthread_create(&w->thread, NULL, work, w))
            rc = err_set(err, ERR_SYSTEM_ERROR, "could not start a thread: lower --jobs");
        else
            pool->started_count++;
    }
    for (int64_t printed_ms = migrate_clock_ms(); !rc && pool->running_count;) {
        if (is_following)
            rc = migrate_follow(m, err);
        else
            poll(NULL, 0, POLL_MS);
        if (migrate_clock_ms() - printed_ms >= PROGRESS_MS) {
            printed_ms = migrate_clock_ms();
            migrate_print(step, "%zu of %zu parts, %zu rows", atomic_load(&pool->finished_count),
                          pool->task_count, atomic_load(&pool->row_count));
        }
    }
    pool->next_task = pool->task_count;
    if (rc) /* A worker may be waiting for a lock of the failed batch. */
        migrate_sql_close(&m->target);
    for (size_t i = 0; i < pool->started_count; i++) {
        pthread_join(pool->workers[i].thread, NULL);
        if (!rc && pool->workers[i].err.code) {
            *err = pool->workers[i].err;
            rc = err->code;
        }
    }
    return rc;
}

void migrate_pool_close(struct migrate_pool *pool)
{
    for (size_t i = 0; i < pool->worker_count; i++) {
        migrate_sql_close(&pool->workers[i].source);
        migrate_sql_close(&pool->workers[i].target);
    }
}
