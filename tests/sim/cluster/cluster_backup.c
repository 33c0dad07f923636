/* cluster_backup.c: a simulated operator that continuously takes backups or archives, and restarts
 * them after failures. When the faults have ended, it restores the accounts and the journal under
 * new names. The two must be consistent at random points in time, and must match the live tables at
 * the latest one. */
#include "tests/sim/cluster/cluster_backup_env.h"
#include "tests/sim/env_sim.h"

enum { DRAWN_MOMENTS = 2, TRIES_MAX = 300 };

typedef int backup_verb(struct backup_job *job, struct err *err);

static bool is_explained(int code)
{
    return backup_link_may_retry(code) || code == ERR_SNAPSHOT_TOO_OLD ||
           code == ERR_STATEMENT_COMPLETION_UNKNOWN || code == ERR_QUERY_CANCELED;
}

/* Runs one backup command. Returns false if it failed, either because of an injected fault or with
 * an error that fails the simulation. */
static bool run_verb(struct client *cl, backup_verb *verb, struct backup_job job)
{
    struct err err = {0};
    job.pace_percent = 50;
    job.every_us = 300000;
    int rc = backup_job_open(cl->task, cl->w, &job, &err);
    if (!rc)
        rc = verb(&job, &err);
    backup_job_close(&job);
    if (rc && !is_explained(rc) && !(cl->w->meets_damage && rc == ERR_DATA_CORRUPTED))
        cluster_work_fail(cl->w, "backup: %s %s", err_sqlstate(rc), err.message);
    client_pause(cl, 200);
    return !rc;
}

static void insist(struct client *cl, backup_verb *verb, const struct backup_job *job)
{
    char drop[100];
    snprintf(drop, sizeof drop, "DROP TABLE IF EXISTS %s", job->as.table);
    for (int tries = 0; !cl->w->result->failed && !run_verb(cl, verb, *job); tries++) {
        if (tries == TRIES_MAX)
            cluster_work_fail(cl->w, "backing up or restoring never succeeds");
        if (*job->as.table) /* The failed restore may still have committed, so drop its table. */
            work_insist(cl->task, cl->w, &cl->c, drop, "");
    }
}

/* Returns a random point in time within a random backup file. Returns 0, meaning the latest, if
 * that file covers no time range. */
static hlc_time draw_moment(struct client *cl)
{
    struct backup_job job = {0};
    struct err err;
    hlc_time moment = 0;
    (void)!backup_job_open(cl->task, cl->w, &job, &err);
    const struct backup_file *f = job.chain.files[client_draw(cl, job.chain.n_files)];
    if (f->from)
        moment = f->from + client_draw(cl, f->ts - f->from + 1);
    backup_job_close(&job);
    return moment;
}

static void expect_none(struct client *cl, const char *what, const char *query)
{
    work_insist(cl->task, cl->w, &cl->c, query, "");
    if (cl->c.n_rows)
        cluster_work_fail(cl->w, "restored: %s: %s", what, sql_cell(&cl->c, 0));
}

static void restore(struct client *cl, hlc_time moment)
{
    char text[600];
    struct backup_job job = {.as_of = moment,
                             .scope = RESTORE_BARE_TABLE,
                             .table = {"public", "accounts"},
                             .as = {"public", "accounts_then"}};
    insist(cl, backup_restore, &job);
    job.table = (struct backup_name){"public", "journal"};
    job.as = (struct backup_name){"public", "journal_then"};
    insist(cl, backup_restore, &job);
    snprintf(text, sizeof text,
             "SELECT i FROM generate_series(0, %d) i LEFT JOIN accounts_then ON id = i "
             "WHERE balance IS DISTINCT FROM %d "
             "- (SELECT coalesce(sum(amount), 0) FROM journal_then WHERE src = i) "
             "+ (SELECT coalesce(sum(amount), 0) FROM journal_then WHERE dst = i)",
             ACCOUNTS - 1, START_BALANCE);
    expect_none(cl, "a balance is not what the journal says", text);
    expect_none(cl, "a transfer that never was", "TABLE journal_then EXCEPT TABLE journal");
    for (uint32_t id = 0, row = 0; !moment && id < cl->w->n_transfers; id++) {
        if (!id)
            work_insist(cl->task, cl->w, &cl->c, "SELECT id FROM journal_then ORDER BY id", "");
        bool is_there = row < cl->c.n_rows && sql_number(&cl->c, row) == id;
        row += is_there;
        if (!is_there && cl->w->transfers[id].fate == FATE_DONE)
            cluster_work_fail(cl->w, "restored: transfer %u is missing", id);
    }
    work_insist(cl->task, cl->w, &cl->c, "DROP TABLE accounts_then, journal_then", "42P01");
    cl->w->result->restores++;
}

void backup_operate(struct task *task, void *arg)
{
    struct cluster_work *w = arg;
    struct client cl = {.w = w, .task = task};
    struct backup_job job = {0};
    struct err err;
    cl.c.answer_ns = 30 * SIM_SECOND;
    cl.c.log = w->verbose ? stderr : NULL;
    /* Wait before the first backup, so that no point in time that it can restore predates the
     * workload's tables. */
    (void)!task_sleep(task, SIM_SECOND / 2, &err);
    while (!w->stop && !w->result->failed)
        run_verb(&cl, client_chance(&cl, 0.6) ? backup_create : backup_archive, job);
    while (w->running > 1 && !w->result->failed)
        client_pause(&cl, 200);
    /* Wait, because commit timestamps may be ahead of the clocks. */
    (void)!task_sleep(task, 3 * SIM_SECOND, &err);
    insist(&cl, backup_create, &job);
    for (int i = 0; i <= DRAWN_MOMENTS && !w->result->failed; i++)
        restore(&cl, i < DRAWN_MOMENTS ? draw_moment(&cl) : 0);
    sql_done(&cl.c);
    w->running--;
}
