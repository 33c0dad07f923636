/* job_control.c: creates jobs, changes their state, and waits for them. */
#include "base/runtime/wait_event.h"
#include "base/utf8.h"
#include "server/job/job_int.h"
#include "storage/tablet/store.h"

enum { POLL_MS_MAX = 200, CANCEL_MS_MAX = 10000, NOTICE_MS = 2000 };

/* ---- creating ---- */

struct creation {
    struct session *s;
    const struct job_spec *spec;
    uint64_t id;
    bool is_transactional;
};

static int draw_id(struct job_txn *t, void *id, struct err *err)
{
    return job_store_next_id(t, id, err);
}

struct tally {
    uint32_t role_oid, count;
};

static int count_job(struct job_txn *t, const struct job_record *record, void *arg, struct err *err)
{
    struct tally *tally = arg;
    tally->count += record->role_oid == tally->role_oid;
    return 0;
}

/* Each job has sessions of its own, and no connection limit covers those of a detached job. */
static int check_detached_limit(struct task *task, struct session *s, struct err *err)
{
    enum { UNFINISHED_JOBS_MAX = 64 };
    struct tally tally = {s->role_oid};
    if (!s->settings->s.detach_jobs || s->who.is_superuser)
        return 0;
    int rc = job_store_each_unfinished(task, s->node, count_job, &tally, err);
    if (rc || tally.count < UNFINISHED_JOBS_MAX)
        return rc;
    err_set(err, ERR_CONFIGURATION_LIMIT_EXCEEDED, "role \"%s\" has too many unfinished jobs",
            s->role);
    return err_hint(err, "Wait for some of its jobs or cancel them. See the view cairn_jobs.");
}

static int reserve(struct task *task, struct creation *c, struct err *err)
{
    if (job_store_prepare(task, c->s->node, err) || check_detached_limit(task, c->s, err) ||
        job_store_run(task, c->s->node, draw_id, &c->id, err) || bug_if(!c->id, err))
        return err->code;
    return 0;
}

static int write_job(struct job_txn *t, void *arg, struct err *err)
{
    struct creation *c = arg;
    const struct job_spec *spec = c->spec;
    const char *text = spec->description ? spec->description : c->s->statement_text;
    struct job_record record = {.id = c->id,
                                .kind = spec->kind,
                                .db_oid = c->s->db_oid,
                                .role_oid = c->s->role_oid,
                                .object_oid = spec->object_oid,
                                .is_internal = c->s->is_background,
                                .is_transactional = c->is_transactional,
                                .epoch = JOB_FIRST_EPOCH,
                                .node = job_kind_is_external(spec->kind) ? 0 : kv_self(t->node->kv),
                                .boot_us = t->node->boot_us,
                                .started_us = env_wall_us(t->node->env)};
    struct buf arguments = {0}, settings = {0};
    memcpy(record.description, text, utf8_cut(text, strlen(text), sizeof record.description - 1));
    buf_put(&arguments, spec->arguments, spec->arguments_len);
    /* A check runs in the background even while its statement waits for it. */
    job_session_encode_settings(c->s, spec->kind == JOB_CHECK && !c->s->settings->s.detach_jobs,
                                &settings);
    bool has_failed =
        job_store_put_record(t, &record, err) ||
        job_store_put(t, (struct job_key){JOB_SECTION_ARGUMENTS, c->id}, &arguments, err) ||
        job_store_put(t, (struct job_key){JOB_SECTION_SETTINGS, c->id}, &settings, err);
    buf_done(&arguments);
    buf_done(&settings);
    return has_failed ? err->code : 0;
}

int job_create(struct task *task, struct session *s, const struct job_spec *spec, uint64_t *id,
               struct err *err)
{
    struct creation c = {s, spec};
    if (reserve(task, &c, err) ||
        write_job(&(struct job_txn){task, s->node, session_kv(s)}, &c, err))
        return err->code;
    *id = c.id;
    return 0;
}

static int write_job_once(struct job_txn *t, void *arg, struct err *err)
{
    struct creation *c = arg;
    struct job_record record;
    int rc = job_store_get_record(t, c->id, KV_LOCK_UPDATE, &record, err);
    return rc || record.id ? rc : write_job(t, c, err);
}

static void log_start(struct session *s, uint64_t id, enum job_kind kind)
{
    log_event(s->node->log, LOG_INFO, "job_started", LOG_U64("id", id),
              LOG_TEXT("kind", job_kind_name(kind)), LOG_TEXT("database", s->database),
              LOG_TEXT("role", s->role));
}

static int create_beside(struct task *task, struct creation *c, struct err *err)
{
    struct sql_node *node = c->s->node;
    if (reserve(task, c, err))
        return err->code;
    if (job_store_run(task, node, write_job_once, c, err)) {
        /* The record may have been committed nevertheless. */
        job_node_launch(node, c->id, JOB_FIRST_EPOCH, &(struct job_ending){JOB_FAILED, *err});
        return err->code;
    }
    log_start(c->s, c->id, c->spec->kind);
    return 0;
}

int job_submit(struct task *task, struct session *s, const struct job_spec *spec, uint64_t *id,
               struct err *err)
{
    struct creation c = {s, spec};
    if (create_beside(task, &c, err))
        return err->code;
    if (!job_kind_is_external(spec->kind))
        job_node_start(s->node, c.id);
    *id = c.id;
    return 0;
}

struct search {
    uint32_t object_oid;
    uint64_t id;
};

static int match_object(struct job_txn *t, const struct job_record *record, void *arg,
                        struct err *err)
{
    struct search *search = arg;
    if (!search->id && record->object_oid == search->object_oid && record->kind != JOB_CHECK)
        search->id = record->id;
    return 0;
}

int job_find_for_object(struct task *task, struct session *s, uint32_t object_oid, uint64_t *id,
                        struct err *err)
{
    struct search search = {object_oid};
    if (job_store_each_unfinished(task, s->node, match_object, &search, err))
        return err->code;
    *id = search.id;
    return 0;
}

struct inspection {
    struct session *s;
    enum job_kind kind;
    job_inspect_fn *fn;
    void *arg;
};

static int inspect(struct job_txn *t, const struct job_record *record, void *arg, struct err *err)
{
    const struct inspection *i = arg;
    struct job job = {.s = i->s, .id = record->id, .object_oid = record->object_oid};
    struct buf arguments = {0};
    if (record->kind != i->kind || (record->db_oid != i->s->db_oid && i->kind != JOB_MOVE) ||
        record->is_transactional || job_has_outcome(record))
        return 0;
    int rc = job_store_get(t, (struct job_key){JOB_SECTION_ARGUMENTS, job.id}, &arguments, err);
    job.arguments = arguments.data;
    job.arguments_len = arguments.len;
    if (!rc && arguments.len) /* The job may have finished in the meantime. */
        rc = i->fn(&job, i->arg, err);
    buf_done(&arguments);
    return rc;
}

int job_each_pending(struct task *task, struct session *s, enum job_kind kind, job_inspect_fn *fn,
                     void *arg, struct err *err)
{
    struct inspection inspection = {s, kind, fn, arg};
    return job_store_each_unfinished(task, s->node, inspect, &inspection, err);
}

/* ---- changing the state ---- */

struct change {
    uint64_t id, epoch;
    const struct job_ending *to;
    struct job_record *record;
    bool has_changed;
};

static int write_change(struct job_txn *t, void *arg, struct err *err)
{
    struct change *c = arg;
    struct job_record *record = c->record;
    int rc = job_store_get_record(t, c->id, KV_LOCK_UPDATE, record, err);
    if (!rc && c->epoch && record->state != JOB_SUCCEEDED && record->state != c->to->state)
        rc = job_check_owner(record, c->epoch, false, err);
    if (rc || !record->id || job_has_outcome(record) || record->state == c->to->state)
        return rc;
    record->state = c->to->state;
    record->error = c->to->error;
    c->has_changed = true;
    return job_store_put_record(t, record, err);
}

int job_control_change(struct task *task, struct session *s, struct job_record *record,
                       uint64_t epoch, const struct job_ending *to, struct err *err)
{
    struct change c = {record->id, epoch, to, record};
    if (job_store_run(task, s->node, write_change, &c, err)) {
        s->node->jobs->wants_scan = true; /* The change may have been committed. */
        return err->code;
    }
    if (c.has_changed && !epoch)
        log_event(s->node->log, LOG_INFO, "job_controlled", LOG_U64("id", c.id),
                  LOG_TEXT("state", job_state_name(record)), LOG_TEXT("role", s->role));
    if (record->state == JOB_PAUSED)
        s->node->jobs->wants_scan = true; /* This node then watches for a DROP of its table. */
    bool needs_runner = job_has_outcome(record) ||
                        (record->state == JOB_RUNNING && !job_kind_is_external(record->kind));
    if (needs_runner && record->id && !record->finished_us && !record->node)
        job_node_launch(s->node, c.id, record->epoch, NULL);
    return 0;
}

/* ---- waiting ---- */

static int send_phase(struct task *task, struct session *s, uint64_t id, struct err *err)
{
    struct buf value = {0};
    struct job_progress progress = {0};
    int rc = job_store_read(task, s->node, (struct job_key){JOB_SECTION_PROGRESS, id}, &value, err);
    if (!rc && value.len)
        rc = job_progress_decode(buf_reader_of(value.data, value.len), &progress, err);
    if (!rc && *progress.phase)
        session_notice(s, "NOTICE", ERR_OK, "%s", progress.phase);
    buf_done(&value);
    return rc;
}

static int wait_for(struct task *task, struct session *s, struct job_record *record,
                    bool sends_phases, mono_ns lock_deadline, struct err *err)
{
    uint64_t id = record->id, silent_ms = 0;
    for (uint64_t ms = 2;; ms += ms < POLL_MS_MAX ? ms / 2 : 0) {
        int rc = job_store_read_record(task, s->node, id, record, err);
        if (rc || record->finished_us)
            return rc;
        if (env_mono_ns(task->env) >= lock_deadline)
            return err_set(err, ERR_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        silent_ms = silent_ms >= NOTICE_MS ? 0 : silent_ms + ms;
        if (sends_phases && !silent_ms && send_phase(task, s, id, err))
            return err->code;
        uint8_t outer = wait_event_begin(task, WAIT_EVENT_JOB_FINISH);
        rc = task_sleep(task, ms * JOB_MS, err);
        wait_event_end(task, outer);
        if (rc)
            return rc;
    }
}

int job_control_wait(struct task *task, struct session *s, struct job_record *record,
                     struct err *err)
{
    return wait_for(task, s, record, false, TASK_FOREVER, err);
}

int job_wait(struct task *task, struct session *s, uint64_t id, struct err *err)
{
    uint64_t timeout_ms = (uint64_t)s->settings->s.lock_timeout;
    mono_ns deadline = timeout_ms ? env_mono_ns(task->env) + timeout_ms * JOB_MS : TASK_FOREVER;
    struct job_record record;
    struct err notice;
    if (job_store_read_record(task, s->node, id, &record, err))
        return err->code;
    if (record.state == JOB_PAUSED) {
        err_set(&notice, ERR_OK, "the statement waits for job %llu, which is paused",
                (unsigned long long)id);
        err_hint(&notice, "Resume or cancel that job.");
        session_notice_err(s, "NOTICE", &notice);
    } else if (record.is_internal) {
        /* Such a job may wait indefinitely, and the node starts it again if it is still needed. */
        struct job_ending ending = {JOB_CANCELED};
        err_set(&ending.error, ERR_QUERY_CANCELED, "a schema change needs the table");
        if (job_control_change(task, s, &record, 0, &ending, err))
            return err->code;
    }
    return wait_for(task, s, &record, false, deadline, err);
}

static int return_outcome(const struct job_record *record, struct err *err)
{
    if (record->state == JOB_SUCCEEDED)
        return 0;
    *err = record->error;
    return err->code;
}

/* Any other SQLSTATE tells a client that it may repeat the statement (jobs.md, J7). */
static int fail_unknown(unsigned long long id, struct err *err)
{
    const struct err cause = *err;
    err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
            "the outcome of the statement is unknown, because its job %llu may still succeed", id);
    err_detail(err, "The wait for the job ended with SQLSTATE %s: %s.", err_sqlstate(cause.code),
               cause.message);
    return err_hint(
        err, "Get the outcome with cairn_job_wait(%llu) before you repeat the statement.", id);
}

/* Handles the error that has ended a statement's wait. Only a cancel ends the job as well. */
static int stop_waiting(struct task *task, struct session *s, struct job_record *record,
                        bool is_query, struct err *err)
{
    struct job_ending ending = {JOB_CANCELED, *err};
    unsigned long long id = record->id;
    struct err failure;
    if (!s->node->stopping && task_check(task, &failure)) {
        task_cancel_clear(task);
        task_deadline_set(task, env_mono_ns(task->env) + CANCEL_MS_MAX * JOB_MS, ERR_QUERY_CANCELED,
                          "canceling the job took too long");
        int rc = job_control_change(task, s, record, 0, &ending, &failure);
        task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
        if (!rc)
            return record->state == JOB_SUCCEEDED ? 0 : err->code;
    }
    if (!is_query)
        return fail_unknown(id, err);
    return err_hint(err, "Job %llu continues in the background. See the view cairn_jobs.", id);
}

int job_follow(struct task *task, struct session *s, uint64_t id, struct buf *result,
               struct err *err)
{
    struct job_record record = {.id = id};
    int rc = wait_for(task, s, &record, result != NULL, TASK_FOREVER, err);
    record.id = id;
    rc = rc ? stop_waiting(task, s, &record, result != NULL, err) : return_outcome(&record, err);
    return rc || !result ? rc
                         : job_store_read(task, s->node, (struct job_key){JOB_SECTION_RESULT, id},
                                          result, err);
}

static void detach(struct session *s, uint64_t id)
{
    struct err notice;
    job_node_start(s->node, id);
    err_set(&notice, ERR_OK, "job %llu continues in the background", (unsigned long long)id);
    err_hint(&notice, "Follow it in the view cairn_jobs, or with cairn_job_wait(%llu).",
             (unsigned long long)id);
    session_notice_err(s, "NOTICE", &notice);
}

int job_attend(struct task *task, struct session *s, uint64_t id, struct err *err)
{
    struct job_record record;
    struct job_ending ending = {JOB_RUNNING};
    if (job_store_read_record(task, s->node, id, &record, err)) {
        job_node_start(s->node, id);
        return job_follow(task, s, id, NULL, err);
    }
    log_start(s, id, record.kind);
    if (s->settings->s.detach_jobs && !s->is_background) {
        detach(s, id);
        return 0;
    }
    if (record.epoch == JOB_FIRST_EPOCH && job_runner_drive(task, s, &record, &ending, err))
        job_node_launch(s->node, id, JOB_FIRST_EPOCH, &ending);
    /* The error in memory has more than the stored one, such as its position. */
    if (ending.error.code && record.state == ending.state)
        record.error = ending.error;
    if (job_has_outcome(&record))
        return return_outcome(&record, err);
    /* The runner has consumed the statement's cancel without recording it. */
    if (ending.state == JOB_CANCELED)
        task_cancel(task, ending.error.code, "canceling statement due to user request");
    return job_follow(task, s, id, NULL, err);
}

/* ---- jobs that belong to a client's transaction ---- */

struct job_link {
    const struct job_link *next;
    uint64_t id;
};

int job_run_in_transaction(struct task *task, struct session *s, const struct job_spec *spec,
                           job_step_fn *run, void *arg, struct err *err)
{
    struct creation c = {s, spec, .is_transactional = true};
    struct job_ending ending = {JOB_CANCELED};
    if (create_beside(task, &c, err))
        return err->code;
    struct job_link link = {s->txn.jobs, c.id};
    s->txn.jobs = arena_memdup(&s->txn.arena, &link, sizeof link);
    int rc = job_runner_drive_in_transaction(task, s, c.id, run, arg, err);
    if (rc)
        ending = job_ending_of(err);
    else
        err_set(&ending.error, ERR_QUERY_CANCELED, "the statement of the job was rolled back");
    /* The next runner waits for the lock that job_complete holds on the record. It then finds
     * either the committed success or no outcome, and cleans up in both cases. */
    job_node_launch(s->node, c.id, JOB_FIRST_EPOCH, &ending);
    return rc;
}

void job_await_transaction(struct task *task, struct session *s)
{
    static const char late[] = "the cleanup of the job continues in the background";
    mono_ns deadline = task->deadline;
    int deadline_code = task->deadline_code;
    const char *deadline_message = task->deadline_message;
    struct err err;
    task_deadline_set(task, env_mono_ns(task->env) + CANCEL_MS_MAX * JOB_MS, ERR_QUERY_CANCELED,
                      late);
    for (const struct job_link *at = s->txn.jobs; at && !s->node->stopping; at = at->next)
        if (job_control_wait(task, s, &(struct job_record){.id = at->id}, &err))
            log_event(s->node->log, LOG_INFO, "job_delayed", LOG_U64("id", at->id), LOG_ERR(&err));
    if (task->cancel_message == late)
        task_cancel_clear(task);
    task_deadline_set(task, deadline, deadline_code, deadline_message);
}
