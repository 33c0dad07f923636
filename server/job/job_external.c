/* job_external.c: keeps the records of jobs that an outside process runs. */
#include <stdio.h>

#include "base/utf8.h"
#include "server/job/job.h"
#include "server/job/job_int.h"

struct call {
    struct session *s;
    uint64_t id, token;
    const struct job_spec *spec;
    const struct job_report *report;
    struct job_record record;
    bool is_held;
};

static const char *copy_text(const char *text, size_t len, char *out, size_t size)
{
    (void)snprintf(out, size, "%.*s", (int)utf8_cut(text, len, size - 1), text);
    return out;
}

static int read_record(struct task *task, struct call *c, struct err *err)
{
    int rc = job_store_read_record(task, c->s->node, c->id, &c->record, err);
    if (rc || job_kind_is_external(c->record.kind))
        return rc;
    return err_set(err, ERR_WRONG_OBJECT_TYPE, "job %llu is run by the cluster",
                   (unsigned long long)c->id);
}

static int match_key(struct job_txn *t, const struct job_record *record, void *arg, struct err *err)
{
    struct call *c = arg;
    struct buf key = {0};
    if (c->id || record->kind != c->spec->kind || record->role_oid != c->s->role_oid ||
        job_has_outcome(record))
        return 0;
    int rc = job_store_get(t, (struct job_key){JOB_SECTION_ARGUMENTS, record->id}, &key, err);
    if (!rc && key.len == c->spec->arguments_len &&
        (!key.len || memcmp(key.data, c->spec->arguments, key.len) == 0))
        c->id = record->id;
    buf_done(&key);
    return rc;
}

int job_external_find(struct task *task, struct session *s, const struct job_spec *spec,
                      uint64_t *id, struct err *err)
{
    struct call c = {s, .spec = spec};
    if (job_store_each_unfinished(task, s->node, match_key, &c, err))
        return err->code;
    *id = c.id;
    return 0;
}

int job_external_begin(struct task *task, struct session *s, const struct job_spec *spec,
                       uint64_t *id, struct err *err)
{
    int rc = job_external_find(task, s, spec, id, err);
    if (!rc && !*id)
        rc = job_submit(task, s, spec, id, err);
    s->node->jobs->wants_scan = true;
    return rc;
}

static int lock_record(struct job_txn *t, void *arg, struct err *err)
{
    struct call *c = arg;
    return job_store_get_record(t, c->id, KV_LOCK_UPDATE, &c->record, err);
}

static int claim(struct job_txn *t, void *arg, struct err *err)
{
    struct call *c = arg;
    struct job_record *record = &c->record;
    struct job_progress progress;
    if (lock_record(t, c, err) || job_check_owner(record, record->epoch, false, err) ||
        job_store_get_progress(t, c->id, &progress, err))
        return err->code;
    if (job_has_outcome(record))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the job has ended");
    if (record->token == c->token)
        return 0;
    record->resumptions += record->epoch++ > JOB_FIRST_EPOCH;
    record->token = c->token;
    progress.base_us = 0;
    progress.phase[0] = 0;
    return job_store_put_progress(t, c->id, &progress, err) ? err->code
                                                            : job_store_put_record(t, record, err);
}

int job_external_claim(struct task *task, struct session *s, uint64_t id, uint64_t *epoch,
                       struct err *err)
{
    struct call c = {s, id};
    env_random(s->node->env, &c.token, sizeof c.token);
    if (read_record(task, &c, err) || job_store_run(task, s->node, claim, &c, err))
        return err->code;
    *epoch = c.record.epoch;
    return 0;
}

static int write_report(struct job_txn *t, void *arg, struct err *err)
{
    struct call *c = arg;
    const struct job_report *r = c->report;
    struct job_progress progress;
    uint64_t hold_percent = (uint64_t)c->s->settings->s.debug_job_hold_percent;
    if (job_store_get_progress(t, c->id, &progress, err))
        return err->code;
    /* A process that has resumed reports no work until it has read its checkpoints. */
    if (r->done || !progress.done) {
        if (!progress.base_us || c->record.state == JOB_PAUSED)
            job_progress_restart(&progress, c->s, r->done);
        progress.done = r->done;
        progress.total = r->total;
    }
    progress.node = kv_self(t->node->kv);
    progress.pid = c->s->pid;
    c->is_held = hold_percent && !c->record.resumptions && r->done &&
                 r->done * 100 >= r->total * hold_percent;
    const char *phase = c->is_held ? JOB_HELD_PHASE : r->phase;
    copy_text(phase, strlen(phase), progress.phase, sizeof progress.phase);
    return job_store_put_progress(t, c->id, &progress, err);
}

int job_external_report(struct task *task, struct session *s, const struct job_report *report,
                        bool *is_paused, struct err *err)
{
    struct call c = {s, report->id, .report = report};
    if (read_record(task, &c, err) || job_check_owner(&c.record, report->epoch, false, err) ||
        job_store_run(task, s->node, write_report, &c, err))
        return err->code;
    *is_paused = c.is_held || c.record.state == JOB_PAUSED;
    return 0;
}

int job_external_end(struct task *task, struct session *s, uint64_t id, uint64_t epoch,
                     const struct err *failure, struct err *err)
{
    struct call c = {s, id};
    struct job_ending ending = {JOB_SUCCEEDED};
    if (failure)
        ending = (struct job_ending){
            failure->code == ERR_QUERY_CANCELED ? JOB_CANCELED : JOB_FAILED, *failure};
    if (read_record(task, &c, err) || job_control_change(task, s, &c.record, epoch, &ending, err))
        return err->code;
    return job_control_wait(task, s, &c.record, err);
}

int job_external_get_state(struct task *task, struct session *s, uint64_t id, enum job_state *state,
                           struct err *err)
{
    struct call c = {s, id};
    if (read_record(task, &c, err) || job_store_run(task, s->node, lock_record, &c, err))
        return err->code;
    *state = c.record.state;
    return 0;
}

/* ---- the SQL functions ---- */

enum { TEXT_BYTES = 1024 };

static const char *get_text(const struct datum *arg, char out[TEXT_BYTES])
{
    return copy_text((const char *)view_data(&arg->u.bytes), arg->u.bytes.len, out, TEXT_BYTES);
}

static int call_begin(struct task *task, struct session *s, const struct datum *args, uint64_t *id,
                      struct err *err)
{
    char text[TEXT_BYTES];
    struct job_spec spec = {.arguments = view_data(&args[2].u.bytes),
                            .arguments_len = args[2].u.bytes.len};
    get_text(&args[0], text);
    while (spec.kind < JOB_KIND_COUNT && strcmp(job_kind_name(spec.kind), text) != 0)
        spec.kind++;
    if (!job_kind_is_external(spec.kind))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "a client cannot run a job of kind \"%s\"",
                       text);
    spec.description = get_text(&args[1], text);
    return job_external_begin(task, s, &spec, id, err);
}

static int call_report(struct task *task, struct session *s, const struct datum *args,
                       struct buf *answer, struct err *err)
{
    char text[TEXT_BYTES];
    bool is_paused = false;
    struct job_report report = {(uint64_t)args[0].u.i64, (uint64_t)args[1].u.i64,
                                get_text(&args[2], text), (uint64_t)args[3].u.i64,
                                (uint64_t)args[4].u.i64};
    if (args[3].u.i64 < 0 || args[4].u.i64 < 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "the work of a job cannot be negative");
    int rc = job_external_report(task, s, &report, &is_paused, err);
    buf_put_text(answer, is_paused ? "paused" : "running");
    return rc;
}

static int call_save(struct task *task, struct session *s, const struct datum *args,
                     struct err *err)
{
    struct buf checkpoint = {0};
    struct job *job;
    if (job_open(task, s, (uint64_t)args[0].u.i64, (uint64_t)args[1].u.i64, &job, err))
        return err->code;
    buf_put(&checkpoint, view_data(&args[3].u.bytes), args[3].u.bytes.len);
    int rc = job_save_now(task, job, (uint64_t)args[2].u.i64, &checkpoint, 0, err);
    buf_done(&checkpoint);
    job_close(job);
    return rc;
}

int job_external_call(struct task *task, struct session *s, enum host_func func,
                      const struct datum *args, uint64_t *number, struct buf *bytes,
                      struct err *err)
{
    char text[TEXT_BYTES];
    struct err failure;
    if (!s->who.is_superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to back up or restore");
    if (func == HOST_JOB_BEGIN)
        return call_begin(task, s, args, number, err);
    uint64_t id = (uint64_t)args[0].u.i64;
    switch (func) {
    case HOST_JOB_CLAIM:
        return job_external_claim(task, s, id, number, err);
    case HOST_JOB_REPORT:
        return call_report(task, s, args, bytes, err);
    case HOST_JOB_SAVE:
        return call_save(task, s, args, err);
    case HOST_JOB_LOAD:
        return job_load(task, &(struct job){.s = s, .id = id}, (uint64_t)args[1].u.i64, bytes, NULL,
                        err);
    default:
        err_set(&failure, ERR_SYSTEM_ERROR, "%s", get_text(&args[2], text));
        return job_external_end(task, s, id, (uint64_t)args[1].u.i64, *text ? &failure : NULL, err);
    }
}
