/* job_runner.c: drives a claimed job through its runs, its outcome and its cleanup.
 *
 * While the kind's code runs, a second fiber publishes the progress. That fiber also reads the
 * record, and cancels the runner's task when the job has been paused, canceled or taken away.
 */
#include "base/mem.h"
#include "server/job/job_int.h"
#include "server/session/audit.h"

enum {
    REPORT_MS_MIN = 100,
    REPORT_MS = 1000,
    RETRY_MS = 200,
    FUTILE_RUNS_MAX = 20,
    CHECK_OUTAGES_MAX = 3,
    /* A client waits this long for the end of a job that has stopped working. The rest is done in
     * the background. */
    ENDING_MS_MAX = 10000,
};

static const char interruption[] = "the job was interrupted";

static const struct job_ops *get_ops(const struct job_runner *r)
{
    static const struct job_ops none;
    const struct job_ops *ops = r->job.s->node->jobs->host->kinds[r->record.kind];
    return ops ? ops : &none;
}

static bool is_owner(const struct job_runner *r)
{
    return r->record.epoch == r->job.epoch && r->record.node && !r->record.finished_us;
}

/* ---- the reporter ---- */

static void interrupt(struct job_runner *r)
{
    r->is_interrupted = true;
    task_cancel(r->task, ERR_QUERY_CANCELED, interruption);
}

static int report(struct job_txn *t, void *arg, struct err *err)
{
    struct job_runner *r = arg;
    struct job_record record;
    if (job_store_get_record(t, r->job.id, KV_LOCK_NONE, &record, err))
        return err->code;
    if (job_check_owner(&record, r->job.epoch, false, err)) {
        interrupt(r);
        return 0;
    }
    if (r->is_held)
        job_set_phase(&r->job, JOB_HELD_PHASE);
    return job_store_put_progress(t, r->job.id, &r->progress, err);
}

static void run_reporter(struct task *task, void *arg)
{
    struct job_runner *r = arg;
    struct sql_node *node = r->job.s->node;
    struct err err;
    for (uint64_t ms = REPORT_MS_MIN; !task_sleep(task, ms * JOB_MS, &err);
         ms = ms < REPORT_MS ? ms + REPORT_MS_MIN : ms) {
        if (!r->run && job_node_should_leave(node)) {
            r->is_leaving = true;
            interrupt(r);
        } else if (job_store_run(task, node, report, r, &err) && !task_is_cancelled(task)) {
            log_event(node->log, LOG_DEBUG, "job_delayed", LOG_U64("id", r->job.id), LOG_ERR(&err));
        }
    }
}

/* ---- one run ---- */

static int add_work(void *sum, struct job_key key, struct buf_reader value, struct err *err)
{
    *(uint64_t *)sum += buf_take_varint(&value);
    return 0;
}

static int load(struct job_txn *t, void *arg, struct err *err)
{
    struct job_runner *r = arg;
    uint64_t id = r->job.id, work = 0;
    if (job_store_get(t, (struct job_key){JOB_SECTION_ARGUMENTS, id}, &r->arguments, err) ||
        job_store_get_progress(t, id, &r->progress, err) ||
        job_store_scan(t, (struct job_key){JOB_SECTION_CHECKPOINT, id},
                       (struct job_key){JOB_SECTION_CHECKPOINT, id + 1}, add_work, &work, err))
        return err->code;
    r->job.arguments = r->arguments.data;
    r->job.arguments_len = r->arguments.len;
    r->futile_count = work > r->saved_work ? 0 : r->futile_count;
    r->saved_work = work;
    return 0;
}

static int call_run(struct job_runner *r, struct err *err)
{
    struct task *task = r->task;
    struct session *s = r->job.s;
    if (bug_if(!get_ops(r)->run, err))
        return err->code;
    job_progress_restart(&r->progress, s, r->saved_work);
    r->job.saved_at = env_mono_ns(task->env);
    struct task *reporter =
        task_spawn_joinable(task_core(task), TASK_TXN, "job_reporter", run_reporter, r);

    list_push_back(&s->node->jobs->runners[task->core->index], &r->link);
    int rc = r->run ? r->run(task, &r->job, r->run_arg, err) : get_ops(r)->run(task, &r->job, err);
    list_remove(&r->link);

    if (!r->run && (s->txn.settings || s->txn.kv))
        s->node->jobs->host->abort(task, s);
    task_cancel(reporter, ERR_QUERY_CANCELED, interruption);
    task_join(task, reporter);
    if (task->cancel_code && task->cancel_message == interruption)
        task_cancel_clear(task);
    r->may_hold &= !r->is_held;
    r->is_held = false;
    return rc;
}

static bool may_pass(struct job_runner *r, int code)
{
    /* The node's own job has released its locks for a client, and keeps its work. */
    if (r->record.is_internal && (code == ERR_DEADLOCK_DETECTED || code == ERR_LOCK_NOT_AVAILABLE))
        return true;
    /* A client's transaction cannot start again, and keeps the locks that cause a deadlock. */
    if (r->run && (code == ERR_DEADLOCK_DETECTED || kv_txn_retry(r->job.s->txn.kv) == KV_RETRY_TXN))
        return false;
    if (job_is_conflict(code))
        return ++r->futile_count < FUTILE_RUNS_MAX;
    /* A check must report a lost group rather than wait for it. */
    if (r->record.kind == JOB_CHECK && ++r->futile_count > CHECK_OUTAGES_MAX)
        return false;
    return code == ERR_SYSTEM_ERROR || code == ERR_CONNECTION_FAILURE ||
           code == ERR_CONNECTION_DOES_NOT_EXIST || code == ERR_CANNOT_CONNECT_NOW;
}

/* Returns whether a user's function has chosen the SQLSTATE, which then says nothing about the
 * cluster. */
static bool is_from_raise(const struct err *err)
{
    return strcmp(err->file, "raise.c") == 0;
}

/* Calls the kind's code, and sets the ending unless the job is to continue. */
static void run_once(struct job_runner *r)
{
    struct sql_node *node = r->job.s->node;
    struct err err;
    r->is_interrupted = false;
    int rc = call_run(r, &err);
    if (!rc) {
        r->ending->state = JOB_SUCCEEDED;
        return;
    }
    if (node->stopping)
        return;
    /* Another node that is stopping sends admin_shutdown too. */
    bool is_remote_stop =
        rc == ERR_ADMIN_SHUTDOWN && !strstr(err.message, "terminating connection");
    if (r->is_interrupted) {
        rc = task_check(r->task, &err);
    } else if (!is_from_raise(&err) && (is_remote_stop || may_pass(r, rc))) {
        log_event(node->log, LOG_INFO, "job_delayed", LOG_U64("id", r->job.id), LOG_ERR(&err));
        rc = task_sleep(r->task, (r->futile_count + 1) * JOB_MS * RETRY_MS, &err);
    }
    if (rc && !node->stopping)
        *r->ending = job_ending_of(&err);
}

/* ---- outcomes ---- */

/* Records the ending, or gives up a job that is paused or must move. Locking the record also
 * resolves a last step whose commit had an unknown outcome (jobs.md, J3). */
static int settle(struct job_txn *t, void *arg, struct err *err)
{
    struct job_runner *r = arg;
    struct job_record *record = &r->record;
    int rc = job_store_get_record(t, r->job.id, KV_LOCK_UPDATE, record, err);
    if (rc || !is_owner(r))
        return rc;
    if (!job_has_outcome(record) && r->ending->state != JOB_RUNNING) {
        record->state = r->ending->state;
        record->error = r->ending->error;
    }
    if (!job_has_outcome(record) && (record->state == JOB_PAUSED || r->is_leaving))
        record->node = 0;
    r->progress.phase[0] = 0;
    rc = job_store_put_progress(t, r->job.id, &r->progress, err);
    return rc ? rc : job_store_put_record(t, record, err);
}

static int finish(struct job_txn *t, void *arg, struct err *err)
{
    struct job_runner *r = arg;
    int rc = job_store_get_record(t, r->job.id, KV_LOCK_UPDATE, &r->record, err);
    return rc || !is_owner(r) ? rc : job_store_finish(t, &r->record, err);
}

/* The first runner is a statement, which writes its own line. */
static void audit_outcome(const struct job_runner *r)
{
    const struct job_record *record = &r->record;
    if (r->job.epoch == JOB_FIRST_EPOCH || record->is_internal || record->is_transactional ||
        record->kind == JOB_CHECK || job_kind_is_external(record->kind))
        return;
    struct audit_statement line = {.class = AUDIT_DDL,
                                   .command = "JOB",
                                   .text = record->description,
                                   .len = strlen(record->description),
                                   .objects = &record->object_oid,
                                   .n_objects = 1,
                                   .failure =
                                       record->state == JOB_SUCCEEDED ? NULL : &record->error,
                                   .job_id = record->id};
    audit_statement(r->job.s, &line);
}

static int clean_up(struct job_runner *r, struct err *err)
{
    struct session *s = r->job.s;
    const struct job_record *record = &r->record;
    r->is_cleaning = true;
    r->may_hold = false;
    r->job.outcome = record->state;
    int rc = get_ops(r)->cleanup ? get_ops(r)->cleanup(r->task, &r->job, err) : 0;
    if (s->txn.settings || s->txn.kv)
        s->node->jobs->host->abort(r->task, s);
    if (!rc)
        audit_outcome(r);
    if (rc || job_store_run(r->task, s->node, finish, r, err))
        return err->code;
    if (record->epoch != r->job.epoch)
        return 0;
    s->node->jobs->finished_counts[record->state]++;
    log_event(s->node->log, LOG_INFO, "job_finished", LOG_U64("id", record->id),
              LOG_TEXT("kind", job_kind_name(record->kind)),
              LOG_TEXT("state", job_state_name(record)),
              LOG_TEXT("sqlstate", err_sqlstate(record->error.code)));
    return 0;
}

static int fail_stopping(struct err *err)
{
    return err_set(err, ERR_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

static int drive(struct job_runner *r, struct job_record *committed, struct err *err)
{
    struct task *task = r->task;
    struct sql_node *node = r->job.s->node;
    do {
        if (job_store_run(task, node, load, r, err))
            return err->code;
        if (r->record.state == JOB_RUNNING && r->ending->state == JOB_RUNNING)
            run_once(r);
        if (node->stopping && r->ending->state == JOB_RUNNING)
            return fail_stopping(err);
        if (r->ending->state != JOB_RUNNING) {
            bool has_client = r->job.epoch == JOB_FIRST_EPOCH;
            task_cancel_clear(task);
            task_deadline_set(
                task, has_client ? env_mono_ns(task->env) + ENDING_MS_MAX * JOB_MS : TASK_FOREVER,
                ERR_QUERY_CANCELED, interruption);
        }
        if (job_store_run(task, node, settle, r, err))
            return err->code;
        *committed = r->record;
    } while (is_owner(r) && !job_has_outcome(&r->record));
    if (is_owner(r) && clean_up(r, err))
        return err->code;
    *committed = r->record;
    return 0;
}

static struct job_runner *create_runner(struct task *task, struct session *s,
                                        const struct job_record *record, struct job_ending *ending)
{
    struct job_runner *r = mem_zalloc(1, sizeof *r);
    r->job = (struct job){.s = s,
                          .id = record->id,
                          .epoch = record->epoch,
                          .object_oid = record->object_oid,
                          .runner = r};
    r->task = task;
    r->record = *record;
    r->ending = ending;
    r->started_at = env_mono_ns(task->env);
    r->may_hold = !record->resumptions;
    return r;
}

int job_runner_drive(struct task *task, struct session *s, struct job_record *record,
                     struct job_ending *ending, struct err *err)
{
    struct job_runner *r = create_runner(task, s, record, ending);
    mono_ns deadline = task->deadline;
    int deadline_code = task->deadline_code;
    const char *deadline_message = task->deadline_message;
    s->node->jobs->running_count++;
    int rc = drive(r, record, err);
    s->node->jobs->running_count--;
    task_deadline_set(task, deadline, deadline_code, deadline_message);
    job_close(&r->job);
    return rc;
}

/* ---- within a client's transaction ---- */

static int put_last_progress(struct job_txn *t, void *arg, struct err *err)
{
    struct job_runner *r = arg;
    job_set_phase(&r->job, "waiting for the end of its transaction");
    return job_store_put_progress(t, r->job.id, &r->progress, err);
}

static int drive_in_transaction(struct job_runner *r, struct err *err)
{
    struct sql_node *node = r->job.s->node;
    while (!job_has_outcome(&r->record)) {
        if (job_store_run(r->task, node, load, r, err))
            return err->code;
        run_once(r);
        if (r->ending->state == JOB_SUCCEEDED)
            return job_store_run(r->task, node, put_last_progress, r, err);
        if (r->ending->state != JOB_RUNNING) {
            *err = r->ending->error;
            return err->code;
        }
        if (node->stopping)
            return fail_stopping(err);
        if (job_store_read_record(r->task, node, r->job.id, &r->record, err))
            return err->code;
    }
    *err = r->record.error;
    return err->code;
}

int job_runner_drive_in_transaction(struct task *task, struct session *s, uint64_t id,
                                    job_step_fn *run, void *arg, struct err *err)
{
    struct job_ending ending = {JOB_RUNNING};
    struct job_record record;
    if (job_store_read_record(task, s->node, id, &record, err))
        return err->code;
    struct job_runner *r = create_runner(task, s, &record, &ending);
    r->job.is_in_transaction = true;
    r->run = run;
    r->run_arg = arg;
    s->node->jobs->running_count++;
    int rc = drive_in_transaction(r, err);
    s->node->jobs->running_count--;
    job_close(&r->job);
    return rc;
}
