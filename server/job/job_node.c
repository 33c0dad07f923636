/* job_node.c: starts background runners, and adopts jobs whose runner is gone (jobs.md, J5). */
#include <stdlib.h>

#include "base/mem.h"
#include "base/metric.h"
#include "server/catalog/node_catalog.h"
#include "server/job/job.h"
#include "server/job/job_crash.h"
#include "server/job/job_int.h"
#include "storage/tablet/store.h"

enum { RETRY_MS = 250, RETRY_MS_MAX = 16000, SCAN_MS = 900, SCAN_WAITING_MS = 60000 };
#define ABANDONED_US (UINT64_C(24) * 3600 * 1000000)

struct fiber {
    struct sql_node *node;
    void (*run)(struct fiber *f);
    struct core_msg message;
    struct list_node link;
    struct task *task;
    /* The rest is for runners. */
    uint64_t id, epoch, token;
    bool is_new;
    struct job_ending ending;
    struct job_record record;
};

static void run_fiber(struct task *task, void *arg)
{
    struct fiber *f = arg;
    struct job_node *jobs = f->node->jobs;
    f->task = task;
    list_push_back(&jobs->fibers[task->core->index], &f->link);
    f->run(f);
    list_remove(&f->link);
    free(f);
    jobs->fiber_count--;
}

static void spawn_fiber(struct core *core, struct core_msg *message)
{
    task_spawn(core, TASK_TXN, "job", run_fiber, container_of(message, struct fiber, message));
}

static void start_fiber(const struct fiber *model)
{
    struct runtime *runtime = model->node->runtime;
    model->node->jobs->fiber_count++;
    if (model->node->stopping) {
        model->node->jobs->fiber_count--;
        return;
    }
    struct fiber *f = mem_alloc(sizeof *f);
    *f = *model;
    env_random(f->node->env, &f->token, sizeof f->token);
    core_post(runtime->cores[f->id % runtime->core_count], &f->message, spawn_fiber);
}

/* ---- background runners ---- */

static int claim(struct job_txn *t, void *arg, struct err *err)
{
    struct fiber *f = arg;
    struct job_record *record = &f->record;
    int rc = job_store_get_record(t, f->id, KV_LOCK_UPDATE, record, err);
    if (rc || !record->id || record->finished_us || record->epoch != f->epoch)
        return rc;
    if (!job_has_outcome(record) && f->ending.state != JOB_RUNNING) {
        record->state = f->ending.state;
        record->error = f->ending.error;
    }
    if (!job_has_outcome(record) && record->is_transactional) { /* See jobs.md, J6. */
        record->state = JOB_CANCELED;
        err_set(&record->error, ERR_SERIALIZATION_FAILURE,
                "the transaction of the job has lost contact with the cluster");
    }
    if (!job_has_outcome(record) && job_crash_is_known(f->node, f->id)) { /* See jobs.md, J8. */
        record->state = JOB_FAILED;
        err_set(&record->error, ERR_INTERNAL_ERROR,
                "the job is not continued because it has crashed a node");
    }

    record->epoch++;
    record->node = kv_self(f->node->kv);
    record->boot_us = f->node->boot_us;
    record->token = f->token;
    record->resumptions += record->state == JOB_RUNNING && !f->is_new;
    return job_store_put_record(t, record, err);
}

static int claim_and_drive(struct fiber *f, struct err *err)
{
    struct job_record *record = &f->record;
    struct job_session session;
    int rc = job_store_run(f->task, f->node, claim, f, err);
    if (rc || record->token != f->token || !record->node || record->finished_us)
        return rc;
    if (job_session_open(f->task, f->node, record, &session, &f->ending, err))
        return err->code;
    if (record->state == JOB_RUNNING && !f->is_new) {
        f->node->jobs->resumed_count++;
        log_event(f->node->log, LOG_INFO, "job_resumed", LOG_U64("id", f->id),
                  LOG_TEXT("kind", job_kind_name(record->kind)));
    }
    rc = job_runner_drive(f->task, session.s, record, &f->ending, err);
    job_session_close(f->task, &session);
    return rc;
}

static void run_job(struct fiber *f)
{
    struct err err;
    for (uint64_t ms = RETRY_MS; claim_and_drive(f, &err) && !f->node->stopping;
         ms = ms < RETRY_MS_MAX ? 2 * ms : ms) {
        log_event(f->node->log, LOG_WARN, "job_delayed", LOG_U64("id", f->id), LOG_ERR(&err));
        if (task_sleep(f->task, ms * JOB_MS, &err))
            task_cancel_clear(f->task);
    }
}

void job_node_launch(struct sql_node *node, uint64_t id, uint64_t epoch,
                     const struct job_ending *ending)
{
    struct fiber f = {.node = node, .run = run_job, .id = id, .epoch = epoch};
    if (ending)
        f.ending = *ending;
    start_fiber(&f);
}

void job_node_start(struct sql_node *node, uint64_t id)
{
    start_fiber(&(struct fiber){
        .node = node, .run = run_job, .id = id, .epoch = JOB_FIRST_EPOCH, .is_new = true});
}

/* ---- adoption ---- */

bool job_node_should_leave(const struct sql_node *node)
{
    return store_node_drains(node->store, store_node_id(node->store)) &&
           !store_leads_roster(node->store);
}

bool job_node_is_runner_lost(const struct sql_node *node, const struct job_record *record)
{
    if (record->node == store_node_id(node->store))
        return record->boot_us != node->boot_us;
    return !record->node || !node_set_has(store_nodes(node->store), record->node) ||
           !store_node_alive(node->store, record->node);
}

static void scan_within(struct sql_node *node, uint64_t ms)
{
    mono_ns at = env_mono_ns(node->env) + ms * JOB_MS;
    if (at < node->jobs->scan_at)
        node->jobs->scan_at = at;
}

static int expire_if_abandoned(struct job_txn *t, const struct job_record *record, struct err *err)
{
    struct job_progress progress;
    struct job_ending ending = {JOB_FAILED};
    if (job_store_get_progress(t, record->id, &progress, err))
        return err->code;
    uint64_t seen_us = progress.updated_us ? progress.updated_us : record->started_us;
    err_set(&ending.error, ERR_CONNECTION_FAILURE, "no process has continued the job for a day");
    if (seen_us + ABANDONED_US < env_wall_us(t->node->env))
        job_node_launch(t->node, record->id, record->epoch, &ending);
    return 0;
}

/* Sets *cause if this node's catalog lacks the database or the table of the job. */
static bool is_orphaned(struct sql_node *node, const struct job_record *record, struct err *cause)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    bool has_database = catalog_find(catalog, record->db_oid) != NULL;
    bool has_table = !record->object_oid || catalog_find(catalog, record->object_oid);
    catalog_unref(catalog);
    if (!has_database)
        err_set(cause, ERR_INVALID_CATALOG_NAME, "the database of the job was dropped");
    else if (!has_table)
        err_set(cause, ERR_UNDEFINED_TABLE, "the table of the job was dropped");
    return !has_database || !has_table;
}

/* Fails a paused job that can never continue, so that its cleanup frees the space. */
static int end_if_orphaned(struct job_txn *t, const struct job_record *record, struct err *err)
{
    struct job_ending ending = {JOB_FAILED};
    if (!node_catalog_number(t->node->catalog) || !is_orphaned(t->node, record, &ending.error))
        return 0;
    /* A node that was cut off may not know the table yet. */
    if (node_catalog_load(t->task, t->node, err))
        return err->code;
    if (is_orphaned(t->node, record, &ending.error))
        job_node_launch(t->node, record->id, record->epoch, &ending);
    return 0;
}

static int examine(struct job_txn *t, const struct job_record *record, void *arg, struct err *err)
{
    struct sql_node *node = t->node;
    bool is_leader = store_leads_roster(node->store);
    if (job_kind_is_external(record->kind) && !job_has_outcome(record)) {
        scan_within(node, SCAN_WAITING_MS);
        return expire_if_abandoned(t, record, err);
    }
    node->jobs->has_seen_paused |= record->state == JOB_PAUSED;
    if (record->state == JOB_PAUSED && !record->node)
        return end_if_orphaned(t, record, err);
    if (is_leader || record->state == JOB_PAUSED)
        scan_within(node, SCAN_MS);
    bool may_adopt = is_leader || record->node == store_node_id(node->store) ||
                     (!record->node && !job_node_should_leave(node));
    if (may_adopt && job_node_is_runner_lost(node, record))
        job_node_launch(node, record->id, record->epoch, NULL);
    return 0;
}

static void scan(struct fiber *f)
{
    struct err err;
    if (job_store_each_unfinished(f->task, f->node, examine, NULL, &err))
        scan_within(f->node, SCAN_MS);
    f->node->jobs->is_scanning = false;
}

static bool is_any_node_away(const struct store *store)
{
    struct node_set nodes = store_nodes(store);
    for (uint32_t id = 0; (id = node_set_next(nodes, id));)
        if (!store_node_alive(store, id) || store_node_drains(store, id))
            return true;
    return false;
}

void job_node_tick(struct task *task, struct sql_node *node)
{
    struct job_node *jobs = node->jobs;
    if (jobs->is_scanning)
        return;
    bool is_leader = store_leads_roster(node->store);
    uint64_t catalog_number = node_catalog_number(node->catalog);
    bool is_due = atomic_exchange(&jobs->wants_scan, false) ||
                  env_mono_ns(node->env) >= jobs->scan_at ||
                  (jobs->has_seen_paused && catalog_number != jobs->scanned_catalog_number) ||
                  (is_leader && (!jobs->was_leader || is_any_node_away(node->store)));
    jobs->was_leader = is_leader;
    if (!is_due)
        return;
    jobs->is_scanning = true;
    jobs->has_seen_paused = false;
    jobs->scanned_catalog_number = catalog_number;
    jobs->scan_at = TASK_FOREVER;
    start_fiber(&(struct fiber){.node = node, .run = scan});
}

/* ---- the node ---- */

void job_node_open(struct sql_node *node, const struct job_host *host)
{
    struct job_node *jobs = mem_zalloc(1, sizeof *jobs);
    jobs->host = host;
    jobs->fibers = mem_zalloc(node->runtime->core_count, sizeof *jobs->fibers);
    jobs->runners = mem_zalloc(node->runtime->core_count, sizeof *jobs->runners);
    for (uint32_t i = 0; i < node->runtime->core_count; i++) {
        list_init(&jobs->fibers[i]);
        list_init(&jobs->runners[i]);
    }
    node->jobs = jobs;
    job_pace_serve(node);
}

bool job_node_stop_core(struct sql_node *node, struct core *core)
{
    if (!node->jobs)
        return true;
    list_each(struct fiber, f, &node->jobs->fibers[core->index], link)
    {
        task_cancel(f->task, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    }
    return !node->jobs->fiber_count;
}

void job_node_close(struct sql_node *node)
{
    if (!node->jobs)
        return;
    free(node->jobs->fibers);
    free(node->jobs->runners);
    free(node->jobs);
    node->jobs = NULL;
}

void job_node_put_metrics(const struct sql_node *node, struct buf *out)
{
    const struct job_node *jobs = node->jobs;
    if (!jobs)
        return;
    metric_print(out, "jobs_running", "Jobs that this node is running", METRIC_GAUGE,
                 (double)jobs->running_count);
    metric_print(out, "jobs_resumed", "Jobs that this node has continued from their checkpoints",
                 METRIC_COUNTER, (double)jobs->resumed_count);
    metric_print(out, "jobs_rested_seconds",
                 "Time for which the jobs of this node have given way to the application",
                 METRIC_COUNTER, (double)jobs->rested_ms / 1000);
    metric_print(out, "jobs_succeeded", "Jobs that have succeeded on this node", METRIC_COUNTER,
                 (double)jobs->finished_counts[JOB_SUCCEEDED]);
    metric_print(out, "jobs_failed", "Jobs that have failed on this node", METRIC_COUNTER,
                 (double)jobs->finished_counts[JOB_FAILED]);
    metric_print(out, "jobs_canceled", "Canceled jobs that this node has cleaned up",
                 METRIC_COUNTER, (double)jobs->finished_counts[JOB_CANCELED]);
}
