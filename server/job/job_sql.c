/* job_sql.c: shows jobs to SQL, and checks the privileges to control them. */
#include <math.h>
#include <stdio.h>

#include "base/runtime/compute.h"
#include "server/job/job.h"
#include "server/job/job_int.h"
#include "server/monitor/view.h"
#include "server/session/session_retry.h"
#include "server/session/session_role.h"
#include "server/session/session_standby.h"

enum { SILENT_US_MAX = 30 * 1000000, REMAINING_S_MAX = 1000000000 };

/* The owner of a table also controls the jobs that a node has started for it. */
static bool may_control(const struct session *s, const struct job_record *record)
{
    const struct cat_object *table = catalog_find(s->view.catalog, record->object_oid);
    if (s->who.is_superuser || job_kind_is_external(record->kind))
        return s->who.is_superuser;
    return session_acts_as(s, record->role_oid) ||
           (record->is_internal && table && session_acts_as(s, table->owner));
}

/* ---- the views ---- */

struct snapshot {
    struct buf records; /* Sized records. */
    struct arena arena;
    struct intmap progress; /* By the job's ID. */
};

static int keep_row(void *arg, struct job_key key, struct buf_reader value, struct err *err)
{
    struct snapshot *snapshot = arg;
    size_t len = buf_reader_left(&value);
    if (key.section != JOB_SECTION_PROGRESS) {
        buf_put_sized(&snapshot->records, buf_take(&value, len), len);
        return 0;
    }
    struct job_progress *progress = arena_new(&snapshot->arena, struct job_progress);
    intmap_put(&snapshot->progress, key.id, progress);
    return job_progress_decode(value, progress, err);
}

static int take_snapshot(struct job_txn *t, void *arg, struct err *err)
{
    struct snapshot *snapshot = arg;
    buf_reset(&snapshot->records);
    return job_store_scan(t, (struct job_key){JOB_SECTION_UNFINISHED},
                          (struct job_key){JOB_SECTION_RESULT}, keep_row, snapshot, err);
}

static bool is_interrupted(const struct sql_node *node, const struct job_record *record,
                           const struct job_progress *progress)
{
    uint64_t seen_us = progress->updated_us ? progress->updated_us : record->started_us;
    if (record->state != JOB_RUNNING)
        return false;
    return job_kind_is_external(record->kind) ? seen_us + SILENT_US_MAX < env_wall_us(node->env)
                                              : job_node_is_runner_lost(node, record);
}

static void set_progress(struct view *v, const struct job_record *record,
                         const struct job_progress *p, bool is_running)
{
    bool is_done = record->state == JOB_SUCCEEDED;
    uint64_t total = is_done || (p->total && p->done > p->total) ? p->done : p->total;
    view_set_text(v, "unit", record->kind == JOB_BACKUP ? "bytes" : "rows");
    view_set_int(v, "work_done", (int64_t)p->done);
    view_set_int(v, "work_repeated", (int64_t)p->repeated);
    view_set_time(v, "updated", (double)p->updated_us);
    if (total || is_done) {
        view_set_int(v, "work_total", (int64_t)total);
        view_set_number(v, "percent_done",
                        is_done ? 100
                                : fmin(999, floor(1000 * (double)p->done / (double)total)) / 10);
    }
    if (!is_running)
        return;
    if (p->pid && (!record->node || record->node == p->node))
        view_set_int(v, "pid", p->pid);
    view_set_text(v, "phase", *p->phase ? p->phase : NULL);
    if (total > p->done && p->done > p->base_done && p->base_us && p->updated_us > p->base_us) {
        char text[40];
        double seconds = (double)(p->updated_us - p->base_us) / 1e6 * (double)(total - p->done) /
                         (double)(p->done - p->base_done);
        (void)snprintf(text, sizeof text, "%.0f seconds", fmin(ceil(seconds), REMAINING_S_MAX));
        system_row_parsed(v->rows, "time_remaining", text);
    }
}

static void add_job(struct view *v, const struct job_record *record,
                    const struct job_progress *progress)
{
    const struct session *s = v->session;
    const struct cat_object *role = catalog_find(s->view.catalog, record->role_oid),
                            *database = catalog_find(s->view.catalog, record->db_oid);
    bool is_waiting = is_interrupted(s->node, record, progress), is_own = may_control(s, record);
    uint32_t node = job_kind_is_external(record->kind) ? progress->node : record->node;
    if (!is_own && !session_acts_as(s, ROLE_READ_ALL_STATS))
        return;
    system_row_begin(v->rows);
    view_set_int(v, "id", (int64_t)record->id);
    view_set_text(v, "kind", job_kind_name(record->kind));
    view_set_text(v, "state", is_waiting ? "interrupted" : job_state_name(record));
    view_set_text(v, "description", record->description);
    view_set_text(v, "usename", role && role->role ? role->name : NULL);
    view_set_text(v, "datname",
                  database && database->class_oid == CLASS_DATABASE ? database->name : NULL);
    if (record->object_oid) {
        view_set_int(v, "relid", record->object_oid);
        view_set_relation_name(v, record->object_oid);
    }
    if (node)
        view_set_int(v, "node_id", node);
    set_progress(v, record, progress, record->state == JOB_RUNNING && !is_waiting);
    view_set_int(v, "resumptions", record->resumptions);
    view_set_time(v, "started", (double)record->started_us);
    view_set_time(v, "finished", (double)record->finished_us);
    if (record->error.code) {
        view_set_text(v, "sqlstate", err_sqlstate(record->error.code));
        /* A message can quote the value of a row. */
        view_set_text(v, "error", is_own ? record->error.message : "<insufficient privilege>");
    }
}

static void add_error(struct view *v, const struct job_record *record,
                      const struct job_progress *progress)
{
    const struct err *error = &record->error;
    if (!error->code || !may_control(v->session, record))
        return;
    system_row_begin(v->rows);
    view_set_int(v, "id", (int64_t)record->id);
    view_set_text(v, "detail", *error->detail ? error->detail : NULL);
    view_set_text(v, "hint", *error->hint ? error->hint : NULL);
    view_set_text(v, "context", *error->where ? error->where : NULL);
}

typedef void add_fn(struct view *v, const struct job_record *record,
                    const struct job_progress *progress);

static int add_all(struct view *v, add_fn *add, struct err *err)
{
    enum { ROW_WORK_UNITS = 100 };
    static const struct job_progress none;
    struct snapshot snapshot = {0};
    struct job_record record;
    arena_init(&snapshot.arena, &v->session->account);
    intmap_init(&snapshot.progress);
    bool computes = compute_hold(v->task);
    int rc = job_store_run(v->task, v->session->node, take_snapshot, &snapshot, err);
    compute_close(v->task, computes);
    struct buf_reader in = buf_reader_of(buf_text(&snapshot.records), snapshot.records.len);
    while (!rc && buf_reader_left(&in)) {
        size_t len;
        const uint8_t *bytes = buf_take_sized(&in, &len);
        rc = job_record_decode(buf_reader_of(bytes, len), &record, err);
        if (rc)
            break;
        const struct job_progress *progress = intmap_get(&snapshot.progress, record.id);
        add(v, &record, progress ? progress : &none);
        task_tick(v->task, ROW_WORK_UNITS);
    }
    intmap_done(&snapshot.progress);
    arena_done(&snapshot.arena);
    buf_done(&snapshot.records);
    return rc;
}

int job_sql_view(struct view *v, struct err *err)
{
    return add_all(v, add_job, err);
}

int job_sql_errors_view(struct view *v, struct err *err)
{
    return add_all(v, add_error, err);
}

/* ---- the functions ---- */

static int change_state(struct task *task, struct session *s, enum host_func func,
                        struct job_record *record, struct err *err)
{
    struct job_ending to = {func == HOST_JOB_PAUSE ? JOB_PAUSED : JOB_RUNNING};
    unsigned long long id = record->id;
    if (func == HOST_JOB_PAUSE && record->is_transactional && !job_has_outcome(record))
        return session_unsupported(err, "pausing a job that is part of a transaction");
    if (func == HOST_JOB_RESUME && record->kind != JOB_CHECK && record->kind != JOB_BACKUP &&
        session_forbid_recovery(s, "cairn_job_resume()", err))
        return err->code;
    if (func == HOST_JOB_CANCEL) {
        to.state = JOB_CANCELED;
        err_set(&to.error, ERR_QUERY_CANCELED, "job %llu was canceled by role \"%s\"", id, s->role);
    }
    int rc = job_control_change(task, s, record, 0, &to, err);
    if (rc || record->state == to.state)
        return rc;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "job %llu has already %s", id,
                   record->state == JOB_SUCCEEDED ? "succeeded"
                   : record->state == JOB_FAILED  ? "failed"
                                                  : "been canceled");
}

static int control(struct task *task, struct session *s, enum host_func func, uint64_t id,
                   struct buf *answer, struct err *err)
{
    struct job_record record;
    if (job_store_read_record(task, s->node, id, &record, err))
        return err->code;
    if (!may_control(s, &record) &&
        !(func == HOST_JOB_WAIT && session_acts_as(s, ROLE_READ_ALL_STATS)))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be owner of job %llu",
                       (unsigned long long)id);
    if (func == HOST_JOB_RESULT)
        return job_store_read(task, s->node, (struct job_key){JOB_SECTION_RESULT, id}, answer, err);
    if (func == HOST_JOB_WAIT ? job_control_wait(task, s, &record, err)
                              : change_state(task, s, func, &record, err))
        return err->code;
    buf_put_text(answer, job_state_name(&record));
    return 0;
}

int job_sql_call(struct task *task, struct session *s, enum host_func func,
                 const struct datum *args, struct arena *arena, struct datum *out, struct err *err)
{
    struct buf bytes = {0};
    uint64_t number = 0;
    if (func != HOST_JOB_RESULT && func != HOST_JOB_WAIT && func != HOST_JOB_LOAD)
        session_bar_retries(s);
    bool computes = compute_hold(task);
    int rc = func >= HOST_JOB_BEGIN ? job_external_call(task, s, func, args, &number, &bytes, err)
                                    : control(task, s, func, (uint64_t)args[0].u.i64, &bytes, err);
    compute_close(task, computes);
    if (func == HOST_JOB_BEGIN || func == HOST_JOB_CLAIM)
        *out = datum_i64((int64_t)number);
    else
        *out =
            datum_bytes(arena_memdup(arena, buf_text(&bytes), bytes.len + 1), (uint32_t)bytes.len);
    out->null = func == HOST_JOB_RESULT && !bytes.len;
    buf_done(&bytes);
    return rc;
}
