/* backup_tracker.c: calls the SQL functions for jobs of outside processes
 * (server/job/job.h). */
#include "client/backup/backup_tracker.h"

#include <libpq-fe.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/hash.h"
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

/* A manual backup is identified by its endpoint, or by its machine and its absolute path. */
static void put_site(const struct backup_job *job, struct buf *out)
{
    const struct backup_store *store = job->chain.store;
    char path[PATH_MAX], host[HOST_NAME_MAX + 1] = "";
    if (!job->is_scheduled && store->endpoint)
        buf_printf(out, "%s at %s", store->place, store->endpoint);
    else if (!job->is_scheduled && realpath(store->place, path) &&
             !gethostname(host, HOST_NAME_MAX))
        buf_printf(out, "%s on %s", path, host);
    else
        buf_put_text(out, store->place);
}

static int claim(struct backup_tracker *t, struct err *err)
{
    struct buf text = {0};
    buf_printf(&text, "%s%s to ", t->job->is_scheduled ? "scheduled " : "",
               t->is_archive ? "archive" : "backup");
    put_site(t->job, &text);
    int rc = call(t, "SELECT pg_catalog.cairn_job_begin('backup', $1, $1)",
                  (const char *[]){buf_text(&text), NULL}, t->id, err);
    buf_done(&text);
    return rc ? rc
              : call(t, "SELECT pg_catalog.cairn_job_claim($1)", (const char *[]){t->id, NULL},
                     t->epoch, err);
}

static void claim_or_warn(struct backup_tracker *t)
{
    struct err err;
    *t->epoch = *t->state = 0;
    if (!t->job->dry_run && claim(t, &err))
        fprintf(stderr, "cairnctl: this backup will not be listed as a job: %s\n", err.message);
}

void backup_tracker_open(struct backup_tracker *t, const struct backup_job *job)
{
    *t = (struct backup_tracker){.job = job, .turn = job->link.turn - 1};
    claim_or_warn(t);
}

/* After its full backup, an archive has no total, and its work is the number of its files. */
static int report(struct backup_tracker *t, struct err *err)
{
    char done[BACKUP_TRACKER_VALUE_BYTES], total[BACKUP_TRACKER_VALUE_BYTES];
    bool is_endless = t->is_archive && backup_chain_last(&t->job->chain);
    const char *phase = is_endless ? "archiving changes" : "reading tables";
    if (is_endless)
        t->progress = (struct backup_bar){.done = t->job->chain.n_files};
    snprintf(done, sizeof done, "%llu", (unsigned long long)t->progress.done);
    snprintf(total, sizeof total, "%llu", (unsigned long long)t->progress.total);
    return call(t, "SELECT pg_catalog.cairn_job_report($1, $2, $3, $4, $5)",
                (const char *[]){t->id, t->epoch, phase, done, total, NULL}, t->state, err);
}

int backup_tracker_watch(void *tracker, const struct backup_bar *progress, bool *is_paused,
                         struct err *err)
{
    struct backup_tracker *t = tracker;
    int rc = 0;
    t->progress = *progress;
    if (*t->epoch && backup_clock_us() >= t->due_us) {
        rc = report(t, err);
        t->due_us = backup_clock_us() + (rc ? RETRY_US : REPORT_US);
    }
    /* The job expires during a long outage, but an archive waits for the cluster forever. */
    if (rc == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE && t->is_archive) {
        claim_or_warn(t);
        rc = 0;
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

static int run_tracked(struct backup_job *job, bool is_archive, struct err *err)
{
    struct backup_tracker tracker = {
        .job = job, .is_archive = is_archive, .turn = job->link.turn - 1};
    struct buf site = {0};
    int rc = 0;
    put_site(job, &site);
    job->site_hash = hash_bytes(site.data, site.len, 0);
    buf_done(&site);
    claim_or_warn(&tracker);
    if (job->detaches && !*tracker.epoch) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "only a backup that is a job can be detached");
        rc = err_hint(err, "Jobs need a cluster whose upgrade has been finalized.");
    } else if (job->detaches) {
        backup_detach_finish(strtoull(tracker.id, NULL, 10), job->json);
    }
    job->watch = backup_tracker_watch;
    job->watch_context = &tracker;
    if (!rc)
        rc = is_archive ? backup_archive(job, err) : backup_create(job, err);
    job->watch = NULL;
    job->watch_context = NULL;
    backup_tracker_close(&tracker, rc ? err : NULL);
    return rc;
}

int backup_archive_tracked(struct backup_job *job, struct err *err)
{
    return run_tracked(job, true, err);
}

int backup_create_tracked(struct backup_job *job, struct err *err)
{
    return run_tracked(job, false, err);
}
