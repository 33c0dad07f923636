/* job_work.c: what a kind calls while it runs: transactions, checkpoints and workers. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/wait_event.h"
#include "base/utf8.h"
#include "server/job/job_int.h"
#include "server/session/session_standby.h"
#include "storage/kv_fence.h"

static struct job_txn get_session_txn(struct task *task, const struct job *job)
{
    return (struct job_txn){task, job->s->node, session_kv(job->s)};
}

/* ---- fencing ---- */

int job_check_owner(const struct job_record *record, uint64_t epoch, bool is_cleaning,
                    struct err *err)
{
    unsigned long long id = record->id;
    if (record->state == JOB_CANCELED && !is_cleaning)
        return err_set(err, ERR_QUERY_CANCELED, "job %llu was canceled", id);
    if (!id || record->finished_us || (record->state == JOB_FAILED && !is_cleaning))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the job has ended");
    if (record->epoch != epoch)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "another process has taken over job %llu", id);
    if (record->state == JOB_PAUSED && !job_kind_is_external(record->kind))
        return err_set(err, ERR_QUERY_CANCELED, "job %llu was paused", id);
    return 0;
}

static int lock_as_owner(struct job_txn *t, struct job *job, enum kv_lock_mode lock,
                         struct job_record *record, struct err *err)
{
    if (job_store_get_record(t, job->id, lock, record, err))
        return err->code;
    int rc = job_check_owner(record, job->epoch, job->runner->is_cleaning, err);
    job->runner->is_interrupted |= rc != 0;
    return rc;
}

int job_fence(struct task *task, struct job *job, struct kv_txn *txn, struct err *err)
{
    struct job_record record;
    return lock_as_owner(&(struct job_txn){task, job->s->node, txn}, job, KV_LOCK_SHARE, &record,
                         err);
}

int job_complete(struct task *task, struct job *job, struct err *err)
{
    struct job_record record;
    struct job_txn t = get_session_txn(task, job);
    if (bug_if(!job->is_in_transaction || job->runner->is_cleaning, err) ||
        lock_as_owner(&t, job, KV_LOCK_UPDATE, &record, err))
        return err->code;
    record.state = JOB_SUCCEEDED;
    return job_store_put_record(&t, &record, err);
}

struct fenced_step {
    job_step_fn *fn;
    void *arg;
};

static int run_fenced_step(struct task *task, struct job *job, void *arg, struct err *err)
{
    struct fenced_step *step = arg;
    /* A check changes no data, and a job that a demotion has ended removes only its own work. */
    if (job->runner->record.kind == JOB_CHECK ||
        (job->runner->is_cleaning && atomic_load(&job->s->node->role) == CLUSTER_DEMOTED))
        kv_txn_pass_fence(session_kv(job->s));
    int rc = step->fn(task, job, step->arg, err);
    return rc ? rc : job_fence(task, job, session_kv(job->s), err);
}

int job_transact(struct task *task, struct job *job, job_step_fn *step, void *arg, struct err *err)
{
    if (bug_if(job->is_in_transaction, err))
        return err->code;
    job->is_in_transaction = true;
    int rc = job->s->node->jobs->host->transact(task, job, run_fenced_step,
                                                &(struct fenced_step){step, arg}, err);
    job->is_in_transaction = false;
    return rc;
}

/* ---- checkpoints ---- */

struct saving {
    struct job *job;
    struct job_key key;
    const struct buf *value;
};

static int write_fenced(struct job_txn *t, void *arg, struct err *err)
{
    struct saving *saving = arg;
    int rc = job_store_put(t, saving->key, saving->value, err);
    return rc ? rc : job_fence(t->task, saving->job, t->kv, err);
}

static int save_row(struct task *task, struct saving saving, struct err *err)
{
    struct job *job = saving.job;
    if (!job->is_in_transaction)
        return job_store_run(task, job->s->node, write_fenced, &saving, err);
    struct job_txn t = get_session_txn(task, job);
    bool is_fenced_later = job->runner->task != NULL;
    return is_fenced_later ? job_store_put(&t, saving.key, saving.value, err)
                           : write_fenced(&t, &saving, err);
}

int job_save(struct task *task, struct job *job, uint64_t slot, const struct buf *checkpoint,
             uint64_t work, struct err *err)
{
    struct buf value = {0};
    buf_put_varint(&value, work);
    buf_put(&value, checkpoint->data, checkpoint->len);
    int rc =
        save_row(task, (struct saving){job, {JOB_SECTION_CHECKPOINT, job->id, slot}, &value}, err);
    buf_done(&value);
    job->saved_at = env_mono_ns(task->env);
    return rc;
}

int job_save_now(struct task *task, struct job *job, uint64_t slot, const struct buf *checkpoint,
                 uint64_t work, struct err *err)
{
    struct job beside = *job;
    beside.is_in_transaction = false;
    int rc = job_save(task, &beside, slot, checkpoint, work, err);
    job->saved_at = beside.saved_at;
    return rc;
}

int job_save_result(struct task *task, struct job *job, const struct buf *json, struct err *err)
{
    return save_row(task, (struct saving){job, {JOB_SECTION_RESULT, job->id}, json}, err);
}

int job_load(struct task *task, struct job *job, uint64_t slot, struct buf *checkpoint,
             uint64_t *work, struct err *err)
{
    uint64_t saved = 0;
    if (job_store_read(task, job->s->node, (struct job_key){JOB_SECTION_CHECKPOINT, job->id, slot},
                       checkpoint, err))
        return err->code;
    if (checkpoint->len) {
        struct buf_reader in = buf_reader_of(checkpoint->data, checkpoint->len);
        saved = buf_take_varint(&in);
        buf_consume(checkpoint, checkpoint->len - buf_reader_left(&in));
    }
    if (work)
        *work = saved;
    return 0;
}

static bool must_hold(const struct job *job)
{
    const struct job_runner *r = job->runner;
    uint64_t percent = (uint64_t)job->s->settings->s.debug_job_hold_percent;
    return percent && r->may_hold && r->progress.done &&
           r->progress.done * 100 >= r->progress.total * percent;
}

bool job_is_save_due(const struct job *job)
{
    return (env_mono_ns(job->s->node->env) - job->saved_at) / JOB_MS >=
           (uint64_t)OPTIMIZATION(job_checkpoint_ms);
}

/* ---- progress ---- */

void job_set_phase(struct job *job, const char *phase)
{
    struct job_progress *progress = &job->runner->progress;
    size_t len = utf8_cut(phase, strlen(phase), sizeof progress->phase - 1);
    memcpy(progress->phase, phase, len);
    progress->phase[len] = 0;
}

void job_set_total(struct job *job, uint64_t work)
{
    job->runner->progress.total = work;
}

void job_advance(struct job *job, uint64_t work)
{
    job->runner->progress.done += work;
    /* The pg_stat_progress views show the runner's session. */
    struct session_progress *shown = &job->runner->job.s->monitor.progress;
    shown->phase = job->runner->record.kind == JOB_INDEX ? PHASE_BUILDING_INDEX : PHASE_COPYING;
    shown->rows_done = job->runner->progress.done;
    shown->rows_total = job->runner->progress.total;
}

void job_retreat(struct job *job, uint64_t work)
{
    struct job_runner *r = job->runner;
    if (work)
        job_progress_restart(&r->progress, r->job.s,
                             r->progress.done > work ? r->progress.done - work : 0);
}

void job_progress_restart(struct job_progress *progress, const struct session *s, uint64_t done)
{
    progress->repeated += progress->done > done ? progress->done - done : 0;
    progress->done = progress->base_done = done;
    progress->base_us = env_wall_us(s->node->env);
    progress->node = kv_self(s->node->kv);
    progress->pid = s->pid;
    progress->phase[0] = 0;
}

int job_yield(struct task *task, struct job *job, struct err *err)
{
    bool is_held = must_hold(job);
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_JOB_DELAY);
    job->runner->is_held |= is_held;
    int rc =
        is_held ? task_sleep_until(task, TASK_FOREVER, err) : job_pace_rest(task, job->runner, err);
    wait_event_end(task, outer);
    if (rc)
        return rc;
    task_yield(task);
    return task_check(task, err);
}

/* ---- workers ---- */

struct pool {
    struct job *job;
    uint32_t count, next;
    job_unit_fn *fn;
    void *arg;
    struct task_group group;
};

static int take_units(struct task *task, struct pool *pool, struct job *worker, struct err *err)
{
    int rc = 0;
    while (!rc && pool->next < pool->count && !(rc = task_check(task, err)))
        rc = pool->fn(task, worker, pool->next++, pool->arg, err);
    return rc;
}

static void run_worker(struct task *task, void *arg)
{
    struct pool *pool = arg;
    struct job_session session;
    struct job worker = *pool->job;
    struct err err;
    if (job_session_open_worker(task, pool->job->s, &session, &err)) {
        task_group_fail(&pool->group, &err);
        return;
    }
    worker.s = session.s;
    worker.is_in_transaction = false;
    worker.saved_at = env_mono_ns(task->env);
    if (take_units(task, pool, &worker, &err))
        task_group_fail(&pool->group, &err);
    job_session_close(task, &session);
}

int job_for_each(struct task *task, struct job *job, uint32_t count, job_unit_fn *fn, void *arg,
                 struct err *err)
{
    struct pool pool = {.job = job, .count = count, .fn = fn, .arg = arg};
    uint32_t worker_count = (uint32_t)job->s->settings->s.max_job_workers;
    if ((count == 1 || worker_count == 1) && !job->is_in_transaction)
        return take_units(task, &pool, job, err);
    task_group_init(&pool.group, task_core(task));
    for (uint32_t i = 0; i < worker_count && i < count; i++)
        task_group_spawn(&pool.group, TASK_ANALYTICS, "job_worker", run_worker, &pool);
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_JOB_FINISH);
    int rc = task_group_wait(task, &pool.group, err);
    wait_event_end(task, outer);
    return rc;
}

/* ---- handles for outside processes ---- */

int job_open(struct task *task, struct session *s, uint64_t id, uint64_t epoch, struct job **out,
             struct err *err)
{
    struct job_runner *r = mem_zalloc(1, sizeof *r);
    r->started_at = env_mono_ns(task->env);
    r->job = (struct job){.s = s,
                          .id = id,
                          .epoch = epoch,
                          .runner = r,
                          .saved_at = r->started_at,
                          .is_in_transaction = true};
    int rc = job_store_read_record(task, s->node, id, &r->record, err);
    if (!rc && !job_kind_is_external(r->record.kind))
        rc = err_set(err, ERR_WRONG_OBJECT_TYPE, "job %llu is run by the cluster",
                     (unsigned long long)id);
    if (rc || job_check_owner(&r->record, epoch, false, err) ||
        job_store_read(task, s->node, (struct job_key){JOB_SECTION_ARGUMENTS, id}, &r->arguments,
                       err)) {
        job_close(&r->job);
        return err->code;
    }
    r->job.arguments = r->arguments.data;
    r->job.arguments_len = r->arguments.len;
    *out = &r->job;
    return 0;
}

void job_close(struct job *job)
{
    if (!job)
        return;
    buf_done(&job->runner->arguments);
    free(job->runner);
}
