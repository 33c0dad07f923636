/* run.c: locks a job, claims its due time, runs its command and records the result. */
#include "extensions/pg_cron/run.h"

#include <inttypes.h>
#include <stdlib.h>

#include "extensions/pg_cron/client.h"
#include "planner/catalog/role.h"
#include "server/security/login.h"
#include "server/session/activity.h"
#include "server/session/advisory.h"
#include "server/statement/statement.h"
#include "storage/tablet/place.h"

enum { RECORD_ATTEMPTS = 10, RECORD_RETRY_NS = 1000000000 };
enum { CLAIM_RUN_ID, CLAIM_COMMAND, CLAIM_HOST };

static void log_failure(const struct cron_run *run, const struct err *err)
{
    if (!atomic_load(&run->node->stopping))
        log_event(run->node->log, LOG_WARN, "scheduler_failed", LOG_I64("job", run->job.id),
                  LOG_ERR(err));
}

/* ---- the job's lock ---- */

/* The lock's home must not depend on the job's database, which can change. */
static int find_home(struct task *task, struct session *s, bool needs_lease,
                     struct advisory_homes *homes, struct err *err)
{
    *homes = (struct advisory_homes){1, {PLACE_SYSTEM_GROUP}};
    return 0;
}

static int try_lock(struct task *task, struct session *s, int64_t job_id, bool *is_taken,
                    struct err *err)
{
    struct advisory_wish wish = {
        {ADVISORY_SPACE_OWN, job_id}, .try = true, .find_homes = find_home};
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    int rc = advisory_lock_session(task, s, &wish, is_taken, err);
    if (rc)
        txn_abort(task, s);
    else
        rc = txn_commit(task, s, err);
    session_message_end(s, true);
    task_cancel_clear(task);
    return rc;
}

static void close_session(struct task *task, struct session *s)
{
    s->terminate = true; /* This lets the session release the job's lock. */
    session_destroy(task, s);
}

/* ---- the stored state ---- */

/* Returns no row if the job or its state has changed since the scheduler read them. */
static int claim(struct task *task, struct cron_run *run, struct cron_rows *rows, struct err *err)
{
    struct buf sql = {0};
    buf_printf(&sql,
               "WITH claim AS (UPDATE cron.job_state s SET claimed = %" PRId64
               ", runid = nextval('cron.runid_seq') FROM cron.job j WHERE s.jobid = %" PRId64
               " AND j.jobid = s.jobid AND s.claimed = %" PRId64
               " AND s.runid IS NULL AND j.active",
               run->due_s, run->job.id, run->job.claimed_s);
    cron_put_literal(&sql, " AND j.schedule = ", run->job.schedule);
    cron_put_literal(&sql, " AND j.database = ", run->job.database);
    cron_put_literal(&sql, " AND j.username = ", run->job.username);
    buf_put_text(&sql, " RETURNING s.runid, j.*)");
    if (cron_setting_is_on(run->node, "cron.log_run"))
        buf_printf(
            &sql,
            ", logged AS (INSERT INTO cron.job_run_details SELECT jobid, runid,"
            " nullif(%u, 0), database, username, command, 'running', NULL, now() FROM claim)",
            atomic_load(&run->pid));
    buf_printf(&sql, " SELECT runid::text, left(command, %d), left(nodename, 255) FROM claim",
               CRON_TEXT_BYTES_MAX + 1);
    return cron_client_query(task, run->node, run->home, &sql, rows, err);
}

static int record_end(struct task *task, const struct cron_run *run, int64_t run_id,
                      const char *status, const char *message, struct err *err)
{
    struct buf sql = {0};
    /* A user can keep this row locked. The scheduler needs the state's row, so that comes last.
     * A run that was recovered ended then, even if its node has only now resumed. */
    buf_put_text(&sql, "UPDATE cron.job_run_details SET end_time = coalesce(end_time, now())");
    cron_put_literal(&sql, ", status = ", status);
    cron_put_literal(&sql, ", return_message = ", message);
    /* A recovery must keep the result of a run that has just ended by itself. */
    buf_printf(&sql, " WHERE runid = %" PRId64 "%s", run_id,
               run->due_s ? "" : " AND status = 'running'");
    buf_printf(&sql,
               "; UPDATE cron.job_state SET runid = NULL WHERE jobid = %" PRId64
               " AND runid = %" PRId64,
               run->job.id, run_id);
    return cron_client_query(task, run->node, run->home, &sql, NULL, err);
}

static void record_result(struct task *task, const struct cron_run *run, int64_t run_id,
                          const struct cron_client *client)
{
    const struct err *failure = &client->failure;
    struct buf message = {0};
    struct err err;
    if (failure->code && atomic_load(&run->node->stopping))
        return; /* The next scheduler recovers the run. */
    if (!failure->code)
        buf_put_text(&message, client->result);
    else if (failure->code == ERR_ADMIN_SHUTDOWN && atomic_load(&run->is_canceled))
        buf_put_text(&message, "job canceled");
    else
        buf_printf(&message, "ERROR:  %s", failure->message);
    if (failure->code)
        log_event(run->node->log, LOG_WARN, "scheduled_job_failed", LOG_I64("job", run->job.id),
                  LOG_I64("run", run_id), LOG_ERR(failure));
    const char *status = failure->code ? "failed" : "succeeded";
    for (int failures = 0; record_end(task, run, run_id, status, buf_text(&message), &err);) {
        if (err.code == ERR_UNDEFINED_OBJECT || err.code == ERR_INVALID_CATALOG_NAME)
            break; /* The extension or its database is gone. */
        if (err.code != ERR_LOCK_NOT_AVAILABLE) {
            log_failure(run, &err);
            failures++;
        }
        if (failures == RECORD_ATTEMPTS || atomic_load(&run->node->stopping) ||
            task_sleep(task, RECORD_RETRY_NS, &err))
            break;
    }
    buf_done(&message);
}

static int recover(struct task *task, const struct cron_run *run, struct err *err)
{
    struct cron_client client;
    struct session *s = NULL;
    bool is_taken = false;
    if (cron_client_open_own(task, run->node, run->home->database, &client, &s, err))
        return err->code;
    int rc = try_lock(task, s, run->job.id, &is_taken, err);
    close_session(task, s);
    if (rc || !is_taken)
        return rc;
    return record_end(task, run, run->job.run_id, "failed", "server restarted", err);
}

/* ---- the job's session ---- */

int cron_run_check_superuser(const struct session *s, uint32_t role, struct err *err)
{
    if (!role_is_superuser(&s->view, role) ||
        cron_setting_is_on(s->node, "cron.enable_superuser_jobs"))
        return 0;
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "cannot schedule jobs as superuser");
    return err_detail(err, "The setting cron.enable_superuser_jobs is off.");
}

/* The session is that of an ordinary client, so the checks, limits and settings of one apply. */
static int open_session(struct task *task, const struct cron_run *run, struct cron_client *client,
                        struct session **out, struct err *err)
{
    static const char *const options[] = {"application_name", "pg_cron"};
    struct session_start start = {.client = &client->client,
                                  .user = run->job.username,
                                  .database = run->job.database,
                                  .client_address = "127.0.0.1:0",
                                  .n_options = sizeof options / sizeof *options,
                                  .options = options};
    return session_create(task, run->node, &start, out, err);
}

static bool is_local(const char *host)
{
    return !*host || *host == '/' || strcmp(host, "localhost") == 0 ||
           strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0;
}

static int admit(struct task *task, struct session *s, const char *const *claimed, struct err *err)
{
    if (!is_local(claimed[CLAIM_HOST]))
        return session_unsupported(err, "a job whose nodename is not localhost");
    if (strlen(claimed[CLAIM_COMMAND]) > CRON_TEXT_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the job's command is longer than 1 MB");
    if (cron_run_check_superuser(s, s->session_role_oid, err) ||
        connection_limit_check(task, s, err) || session_fire_login(task, s, err))
        return err->code;
    if (s->terminate)
        return err_set(err, ERR_ADMIN_SHUTDOWN, "the job's session was terminated");
    return 0;
}

static void run_command(struct task *task, const struct cron_run *run, struct session *s,
                        const char *const *claimed, struct cron_client *client)
{
    struct err err;
    if (admit(task, s, claimed, &err)) {
        client->failure = err;
        return;
    }
    if (cron_setting_is_on(run->node, "cron.log_statement"))
        log_event(run->node->log, LOG_INFO, "scheduled_job_started", LOG_I64("job", run->job.id),
                  LOG_TEXT("run", claimed[CLAIM_RUN_ID]), LOG_U64("pid", s->pid));
    session_query(task, s, claimed[CLAIM_COMMAND], strlen(claimed[CLAIM_COMMAND]));
    if (!txn_in_block(s))
        return;
    if (!client->failure.code)
        err_set(&client->failure, ERR_ACTIVE_SQL_TRANSACTION,
                "the job left a transaction open, which was rolled back");
    session_query(task, s, "ROLLBACK", strlen("ROLLBACK"));
}

/* A job that gets no session is claimed without the lock, only to record its failure. */
static int start(struct task *task, struct cron_run *run, struct err *err)
{
    struct cron_client client;
    struct cron_rows rows;
    struct mem_account account = {.parent = &sql_core_of(task->core)->account};
    struct session *s = NULL;
    bool is_taken = false;
    int rc = 0;
    cron_client_init(&client);
    cron_rows_init(&rows, &account);
    if (open_session(task, run, &client, &s, err)) {
        client.failure = *err;
    } else {
        atomic_store(&run->pid, s->pid);
        rc = try_lock(task, s, run->job.id, &is_taken, err);
    }
    if (!rc && (is_taken || !s) && !atomic_load(&run->is_canceled))
        rc = claim(task, run, &rows, err);
    if (!rc && rows.cells.len) {
        const char *const *claimed = (const char *const *)rows.cells.data;
        if (s)
            run_command(task, run, s, claimed, &client);
        record_result(task, run, strtoll(claimed[CLAIM_RUN_ID], NULL, 10), &client);
    }
    atomic_store(&run->pid, 0);
    if (s)
        close_session(task, s);
    cron_rows_done(&rows);
    return rc;
}

void cron_run_execute(struct task *task, void *arg)
{
    struct cron_run *run = arg;
    struct err err;
    if (run->due_s ? start(task, run, &err) : recover(task, run, &err))
        log_failure(run, &err);
}

void cron_run_cancel(struct task *task, struct cron_run *run)
{
    atomic_store(&run->is_canceled, true);
    struct activity_end end = {.pid = atomic_load(&run->pid), .terminate = true};
    if (end.pid)
        (void)activity_cancel(task, run->node, &end);
}
