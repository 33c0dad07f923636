/* backup_tracker.c: calls the SQL functions for jobs of outside processes
 * (server/sql/job/job.h). */
#include "client/backup/backup_tracker.h"

#include <libpq-fe.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/backup/backup_env.h"

enum { REPORT_US = 1000000, RETRY_US = 5000000, SILENCE_MS = 5000 };

/* Returns NULL if the node does not answer. */
static PGresult *await_result(PGconn *conn)
{
    struct pollfd socket = {.fd = PQsocket(conn), .events = POLLIN};
    while (PQisBusy(conn))
        if (poll(&socket, 1, SILENCE_MS) == 0 || !PQconsumeInput(conn))
            return NULL;
    return PQgetResult(conn);
}

static int call_node(PGconn *conn, const char *sql, const char *const *values, char *out,
                     struct err *err)
{
    int count = 0, rc = 0;
    while (values[count])
        count++;
    bool is_sent = PQsendQueryParams(conn, sql, count, NULL, values, NULL, NULL, 0);
    PGresult *result = is_sent ? await_result(conn) : NULL;
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    if (state)
        rc = err_set(err, err_code_of_sqlstate(state), "%s",
                     PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
    else if (PQresultStatus(result) != PGRES_TUPLES_OK || PQntuples(result) != 1)
        rc = err_set(err, ERR_CONNECTION_FAILURE, "no node answered");
    else
        snprintf(out, BACKUP_TRACKER_VALUE_BYTES, "%s", PQgetvalue(result, 0, 0));
    PQclear(result);
    if (!rc)
        PQclear(await_result(conn));
    return rc;
}

/* Stores the function's result in `out`. `values` ends with NULL. Tries each node once. */
static int call(struct backup_tracker *t, const char *sql, const char *const *values, char *out,
                struct err *err)
{
    const struct backup_link *link = &t->job->link;
    int rc = ERR_CONNECTION_FAILURE;
    for (size_t left = link->n_nodes + 1; left && backup_link_may_retry(rc); left--) {
        if (!t->conn)
            t->conn = link->connect(link->ctx, t->turn++ % link->n_nodes);
        rc = call_node(t->conn, sql, values, out, err);
        if (rc) {
            PQfinish(t->conn);
            t->conn = NULL;
        }
    }
    return rc;
}

/* The directory of a manual backup is identified by its machine and its absolute path. */
static int claim(struct backup_tracker *t, struct err *err)
{
    const char *place = t->job->chain.store->place;
    char path[PATH_MAX], host[HOST_NAME_MAX + 1] = "";
    struct buf text = {0};
    bool is_local =
        !t->job->is_scheduled && realpath(place, path) && !gethostname(host, HOST_NAME_MAX);
    buf_printf(&text, "%sbackup to %s%s%s", t->job->is_scheduled ? "scheduled " : "",
               is_local ? path : place, is_local ? " on " : "", host);
    int rc = call(t, "SELECT pg_catalog.cairn_job_begin('backup', $1, $1)",
                  (const char *[]){buf_text(&text), NULL}, t->id, err);
    buf_done(&text);
    return rc ? rc
              : call(t, "SELECT pg_catalog.cairn_job_claim($1)", (const char *[]){t->id, NULL},
                     t->epoch, err);
}

void backup_tracker_open(struct backup_tracker *t, const struct backup_job *job)
{
    struct err err;
    *t = (struct backup_tracker){.job = job, .turn = job->link.turn - 1};
    if (job->link.level >= BACKUP_HOLD_LEVEL && !job->dry_run && claim(t, &err))
        fprintf(stderr, "cairnctl: this backup will not be listed as a job: %s\n", err.message);
}

static int report(struct backup_tracker *t, uint64_t done_bytes, struct err *err)
{
    char done[BACKUP_TRACKER_VALUE_BYTES], total[BACKUP_TRACKER_VALUE_BYTES];
    snprintf(done, sizeof done, "%llu", (unsigned long long)done_bytes);
    snprintf(total, sizeof total, "%llu", (unsigned long long)t->progress.total);
    return call(t, "SELECT pg_catalog.cairn_job_report($1, $2, 'reading tables', $3, $4)",
                (const char *[]){t->id, t->epoch, done, total, NULL}, t->state, err);
}

int backup_tracker_watch(void *tracker, const struct backup_bar *progress, bool *is_paused,
                         struct err *err)
{
    struct backup_tracker *t = tracker;
    int rc = 0;
    t->progress = *progress;
    if (*t->epoch && backup_clock_us() >= t->due_us) {
        rc = report(t, progress->done, err);
        t->due_us = backup_clock_us() + (rc ? RETRY_US : REPORT_US);
    }
    *is_paused = strcmp(t->state, "paused") == 0;
    if (rc != ERR_QUERY_CANCELED && rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return 0;
    *t->epoch = 0;
    return rc;
}

void backup_tracker_close(struct backup_tracker *t, const struct err *failure)
{
    struct err err;
    const char *values[] = {t->id, t->epoch, failure ? failure->message : "", NULL};
    if (*t->epoch && call(t, "SELECT pg_catalog.cairn_job_end($1, $2, $3)", values, t->state, &err))
        fprintf(stderr, "cairnctl: could not record the end of job %s: %s\n", t->id, err.message);
    PQfinish(t->conn);
    *t = (struct backup_tracker){0};
}

int backup_create_tracked(struct backup_job *job, struct err *err)
{
    struct backup_tracker tracker;
    int rc = 0;
    backup_tracker_open(&tracker, job);
    if (job->detaches && !*tracker.epoch) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "only a backup that is a job can be detached");
        rc = err_hint(err, "Jobs need a cluster whose upgrade has been finalized.");
    } else if (job->detaches) {
        backup_detach_finish(strtoull(tracker.id, NULL, 10), job->json);
    }
    job->watch = backup_tracker_watch;
    job->watch_context = &tracker;
    rc = rc ? rc : backup_create(job, err);
    job->watch = NULL;
    job->watch_context = NULL;
    backup_tracker_close(&tracker, rc ? err : NULL);
    return rc;
}
