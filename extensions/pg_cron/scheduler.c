/* scheduler.c: reads the jobs once a second, starts those that are due, and cancels those that are
 * no longer wanted. It is a worker of leader_worker.h. After its node has lost the leadership, it
 * starts nothing, and stays until its runs have ended. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "extensions/pg_cron/client.h"
#include "extensions/pg_cron/run.h"
#include "extensions/pg_cron/schedule.h"
#include "planner/catalog/database_template.h"
#include "server/catalog/leader_worker.h"
#include "server/catalog/node_catalog.h"
#include "server/session/session_standby.h"

enum { SECOND_US = 1000000, CANCEL_POLL_NS = 10000000, LOG_INTERVAL_S = 60 };
/* A new scheduler makes up for the due times of this period before its start. */
enum { CATCH_UP_S = 300 };
enum column {
    COLUMN_ID,
    COLUMN_CLAIMED,
    COLUMN_RUN_ID,
    COLUMN_SCHEDULE,
    COLUMN_DATABASE,
    COLUMN_USERNAME,
    COLUMN_TIMING,
    COLUMN_STORED_TIMING,
    COLUMN_COUNT
};

/* What the scheduler remembers about a job. */
struct entry {
    struct entry *next;
    int64_t job_id;
    int64_t searched_s; /* The job has no unclaimed due time up to this one. */
    bool is_listed, is_active, has_ended;
    struct task *fiber; /* If it is NULL, the members below are unused. */
    struct arena arena;
    struct cron_run run;
};

struct scheduler {
    struct sql_node *node;
    struct cron_home home;
    uint32_t next_core;
    struct entry *entries;
    struct intmap by_id;
    int64_t started_s, logged_s;
    bool has_swept;
    struct zone_cache *zones;
    struct mem_account account;
};

/* The state of one pass over the jobs. */
struct pass {
    int64_t now_s, free_slots;
    int64_t reserved_slots;    /* Only a role without a run may take these last free slots. */
    struct hashmap busy_roles; /* Its keys are the names of the roles that have a run. */
    bool may_start, is_stale;
    char zone_name[SETTING_TEXT_MAX];
    const struct tz *zone;
};

static int64_t seconds_of(uint64_t wall_us)
{
    return ((int64_t)wall_us - (int64_t)SQL_EPOCH_US) / SECOND_US;
}

static const struct cat_object *find_extension(const struct sql_node *node, struct catalog *catalog,
                                               char home[SETTING_TEXT_MAX])
{
    struct catalog_view view = {.catalog = catalog};
    (void)session_settings_plain(node->defaults, "cron.database_name", home, SETTING_TEXT_MAX);
    const struct cat_object *database = database_named(&view, home);
    if (!database)
        return NULL;
    view.db_oid = database->oid;
    return cron_find_extension(&view);
}

static bool is_wanted(const struct scheduler *s)
{
    uint64_t number = 0;
    char home[SETTING_TEXT_MAX];
    struct catalog *catalog = node_catalog_get(s->node->catalog, &number);
    const struct cat_object *extension = find_extension(s->node, catalog, home);
    bool is_same =
        extension && extension->oid == s->home.extension_oid && strcmp(home, s->home.database) == 0;
    catalog_unref(catalog);
    return is_same && !atomic_load(&s->node->stopping) && !sql_node_is_in_recovery(s->node);
}

/* ---- runs ---- */

static void host_run(struct task *task, void *arg)
{
    struct entry *e = arg;
    core_call(task, e->run.core, TASK_TXN, cron_run_execute, &e->run);
    e->has_ended = true;
}

static void spawn_run(struct task *task, struct scheduler *s, struct entry *e,
                      const struct cron_job *job, int64_t due_s)
{
    const struct runtime *runtime = s->node->runtime;
    arena_init(&e->arena, &s->account);
    e->run = (struct cron_run){s->node, runtime->cores[++s->next_core % runtime->core_count],
                               &s->home, *job, due_s};
    e->run.job.schedule = arena_strdup(&e->arena, job->schedule);
    e->run.job.database = arena_strdup(&e->arena, job->database);
    e->run.job.username = arena_strdup(&e->arena, job->username);
    e->has_ended = false;
    e->fiber = task_spawn_joinable(task->core, TASK_TXN, "cron_job", host_run, e);
}

/* Frees the runs that have ended and the entries of removed jobs, and cancels the runs of inactive
 * jobs. Returns whether a run is left. */
static bool tend_runs(struct task *task, struct scheduler *s)
{
    bool has_runs = false;
    for (struct entry **link = &s->entries, *e = NULL; (e = *link); task_tick(task, 1)) {
        if (e->fiber && e->has_ended) {
            task_join(task, e->fiber);
            arena_done(&e->arena);
            e->fiber = NULL;
        }
        if (e->fiber && !e->is_active)
            cron_run_cancel(task, &e->run);
        has_runs |= e->fiber != NULL;
        if (e->fiber || e->is_listed) {
            link = &e->next;
            continue;
        }
        *link = e->next;
        intmap_remove(&s->by_id, (uint64_t)e->job_id);
        mem_release(&s->account, sizeof *e);
        free(e);
    }
    return has_runs;
}

static void forget_jobs(struct scheduler *s)
{
    for (struct entry *e = s->entries; e; e = e->next)
        e->is_listed = e->is_active = false;
}

/* ---- the tables ---- */

/* Appends the value that cron.job_state.timing should have for the job `j`. */
static void put_timing(struct buf *sql, const struct scheduler *s, const struct pass *pass)
{
    bool launches = cron_setting_is_on(s->node, "cron.launch_active_jobs");
    buf_printf(sql, "CASE WHEN j.active AND %s", launches ? "true" : "false");
    cron_put_literal(sql, " THEN left(j.schedule, 1000) || ' ' || ", pass->zone_name);
    buf_put_text(sql, " ELSE '' END");
}

/* The job that has waited longest comes first, and so gets the next free slot. */
static int read_jobs(struct task *task, struct scheduler *s, const struct pass *pass,
                     struct cron_rows *rows, struct err *err)
{
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT jobid::text, s.claimed::text, s.runid::text, left(j.schedule, 1000),"
                       " left(j.database, 100), left(j.username, 100), ");
    put_timing(&sql, s, pass);
    buf_put_text(&sql, ", s.timing FROM cron.job j FULL JOIN cron.job_state s USING (jobid)"
                       " ORDER BY s.claimed");
    return cron_client_query(task, s->node, &s->home, &sql, rows, err);
}

/* A job that is new, or whose timing has changed, is due only from now on. The rows of other jobs
 * are not locked, so that their runs cannot delay the scheduler. */
static int update_states(struct task *task, struct scheduler *s, const struct pass *pass,
                         struct err *err)
{
    struct buf sql = {0};
    buf_put_text(&sql, "DELETE FROM cron.job_state WHERE runid IS NULL"
                       " AND jobid NOT IN (SELECT jobid FROM cron.job);"
                       " INSERT INTO cron.job_state AS s SELECT jobid, ");
    put_timing(&sql, s, pass);
    buf_printf(&sql,
               ", %" PRId64 " FROM cron.job j LEFT JOIN cron.job_state known USING (jobid)"
               " WHERE known.timing IS DISTINCT FROM ",
               pass->now_s);
    put_timing(&sql, s, pass);
    buf_put_text(&sql, " ON CONFLICT (jobid) DO UPDATE SET timing = excluded.timing,"
                       " claimed = greatest(s.claimed, excluded.claimed)"
                       " WHERE s.timing <> excluded.timing");
    return cron_client_query(task, s->node, &s->home, &sql, NULL, err);
}

/* A dump has the rows of the runs that were under way, but not their state. */
static int sweep_details(struct task *task, struct scheduler *s, struct err *err)
{
    struct buf sql = {0};
    buf_put_text(&sql, "UPDATE cron.job_run_details d SET status = 'failed', return_message ="
                       " 'server restarted' WHERE status NOT IN ('succeeded', 'failed')"
                       " AND NOT EXISTS (SELECT FROM cron.job_state s WHERE s.runid = d.runid)");
    int rc = cron_client_query(task, s->node, &s->home, &sql, NULL, err);
    s->has_swept = rc != ERR_LOCK_NOT_AVAILABLE;
    return rc;
}

/* ---- one pass ---- */

static struct entry *get_entry(struct scheduler *s, int64_t job_id)
{
    struct entry *e = intmap_get(&s->by_id, (uint64_t)job_id);
    if (e)
        return e;
    mem_charge_always(&s->account, sizeof *e);
    e = mem_zalloc(1, sizeof *e);
    e->next = s->entries;
    e->job_id = job_id;
    e->searched_s = s->started_s - CATCH_UP_S;
    s->entries = e;
    intmap_put(&s->by_id, (uint64_t)job_id, e);
    return e;
}

static int64_t find_due(struct scheduler *s, const struct pass *pass, struct entry *e,
                        const struct cron_job *job)
{
    struct cron_schedule schedule;
    int64_t boot_s = seconds_of(s->node->boot_us), after_s = job->claimed_s;
    if (!cron_schedule_parse(job->schedule, &schedule))
        return 0; /* Only a direct write to cron.job can store such a schedule. */
    if (schedule.is_at_restart)
        return boot_s > after_s ? boot_s : 0;
    if (!schedule.interval_s && e->searched_s > after_s)
        after_s = e->searched_s;
    int64_t due_s = cron_schedule_find_due(&schedule, pass->zone, after_s, pass->now_s);
    if (!due_s)
        e->searched_s = pass->now_s;
    return due_s;
}

static bool has_slot_for(const struct pass *pass, const char *role)
{
    bool is_busy = hashmap_get(&pass->busy_roles, role, strlen(role));
    return pass->free_slots > (is_busy ? pass->reserved_slots : 0);
}

static void take_slot(struct pass *pass, const char *role)
{
    pass->free_slots--;
    hashmap_put(&pass->busy_roles, role, strlen(role), pass);
}

static void visit_job(struct task *task, struct scheduler *s, struct pass *pass,
                      const char *const *row)
{
    struct cron_job job = {strtoll(row[COLUMN_ID], NULL, 10),
                           strtoll(row[COLUMN_CLAIMED], NULL, 10),
                           strtoll(row[COLUMN_RUN_ID], NULL, 10),
                           row[COLUMN_SCHEDULE],
                           row[COLUMN_DATABASE],
                           row[COLUMN_USERNAME]};
    struct entry *e = get_entry(s, job.id);
    bool is_current =
        job.claimed_s > 0 && strcmp(row[COLUMN_TIMING], row[COLUMN_STORED_TIMING]) == 0;
    bool is_removed = !*job.schedule && !*job.username && !job.run_id;
    e->is_listed = true;
    e->is_active = *row[COLUMN_TIMING];
    pass->is_stale |= !is_current || is_removed;
    if (!pass->may_start || e->fiber)
        return;
    if (job.run_id) {
        spawn_run(task, s, e, &job, 0);
    } else if (is_current && e->is_active && has_slot_for(pass, job.username)) {
        int64_t due_s = find_due(s, pass, e, &job);
        if (!due_s)
            return;
        take_slot(pass, job.username);
        spawn_run(task, s, e, &job, due_s);
    }
}

/* A quarter of the slots is reserved if several roles have active jobs. */
static void count_slots(struct task *task, struct scheduler *s, struct pass *pass,
                        const char *const *cells, size_t cell_count)
{
    int64_t limit = cron_setting_number(s->node, "cron.max_running_jobs");
    const char *active_role = NULL;
    pass->free_slots = limit;
    for (size_t i = 0; i < cell_count; i += COLUMN_COUNT, task_tick(task, 10)) {
        const struct entry *e = get_entry(s, strtoll(cells[i + COLUMN_ID], NULL, 10));
        const char *role = cells[i + COLUMN_USERNAME];
        if (*cells[i + COLUMN_RUN_ID] || e->fiber)
            take_slot(pass, role);
        if (!*cells[i + COLUMN_TIMING])
            continue;

        if (active_role && strcmp(active_role, role) != 0)
            pass->reserved_slots = limit / 4;
        active_role = role;
    }
}

static int find_zone(struct scheduler *s, struct pass *pass, struct err *err)
{
    struct session_settings *defaults = s->node->defaults, *zoned = NULL;
    (void)session_settings_plain(defaults, "cron.timezone", pass->zone_name, SETTING_TEXT_MAX);
    if (session_settings_with(defaults, defaults, "TimeZone", pass->zone_name, s->zones, &zoned,
                              err))
        return err->code;
    pass->zone = zoned->env.zone;
    session_settings_unref(zoned);
    return 0;
}

static int run_pass(struct task *task, struct scheduler *s, struct err *err)
{
    struct pass pass = {.now_s = seconds_of(env_wall_us(task->env))};
    struct cron_rows rows;
    cron_rows_init(&rows, &s->account);
    hashmap_init(&pass.busy_roles);
    int rc = find_zone(s, &pass, err);
    if (!rc)
        rc = read_jobs(task, s, &pass, &rows, err);
    if (!rc) {
        const char *const *cells = (const char *const *)rows.cells.data;
        size_t cell_count = rows.cells.len / sizeof *cells;
        forget_jobs(s);
        pass.may_start = leader_workers_may_run(s->node);
        count_slots(task, s, &pass, cells, cell_count);
        for (size_t i = 0; i < cell_count; i += COLUMN_COUNT, task_tick(task, 100))
            visit_job(task, s, &pass, cells + i);
    }
    hashmap_done(&pass.busy_roles);
    cron_rows_done(&rows);
    if (!rc && pass.may_start && pass.is_stale)
        rc = update_states(task, s, &pass, err);
    return rc || !pass.may_start || s->has_swept ? rc : sweep_details(task, s, err);
}

static void report(struct task *task, struct scheduler *s, const struct err *err)
{
    int64_t now_s = seconds_of(env_wall_us(task->env));
    if (now_s < s->logged_s + LOG_INTERVAL_S || !is_wanted(s))
        return;
    s->logged_s = now_s;
    log_event(s->node->log, LOG_WARN, "scheduler_failed", LOG_ERR(err));
}

static void run_scheduler(struct task *task, struct sql_node *node,
                          const struct cat_object *extension)
{
    struct scheduler s = {.node = node,
                          .account.parent = &sql_core_of(task->core)->account,
                          .home.extension_oid = extension->oid,
                          .started_s = seconds_of(env_wall_us(task->env)),
                          .zones = zone_cache_create_local(node->zones, NULL)};
    struct err err;
    (void)session_settings_plain(node->defaults, "cron.database_name", s.home.database,
                                 sizeof s.home.database);
    while (is_wanted(&s) && (tend_runs(task, &s) || leader_workers_may_run(node))) {
        if (run_pass(task, &s, &err))
            report(task, &s, &err);
        (void)tend_runs(task, &s);
        uint64_t rest_us = SECOND_US - (env_wall_us(task->env) % SECOND_US);
        if (is_wanted(&s) && task_sleep(task, rest_us * 1000, &err))
            break;
    }
    forget_jobs(&s);
    while (tend_runs(task, &s))
        if (task_sleep(task, CANCEL_POLL_NS, &err))
            task_cancel_clear(task);
    intmap_done(&s.by_id);
    zone_cache_destroy(s.zones);
}

static const struct cat_object *next_extension(const struct sql_node *node, struct catalog *catalog,
                                               uint64_t *at)
{
    char home[SETTING_TEXT_MAX];
    return (*at)++ ? NULL : find_extension(node, catalog, home);
}

const struct leader_worker_kind cron_scheduler = {"cron_scheduler", next_extension, run_scheduler,
                                                  .ends_itself = true};
