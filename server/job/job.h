/* job.h: long operations that record their progress and survive the loss of their node.
 *
 * A job is a replicated record with numbered slots for checkpoints. One runner at a time works on
 * it. The first runner is the statement that created the job, in its client's session. After a
 * detach, a pause or the loss of that node, the runner is a session without a client, which has the
 * creator's database, role and settings. Every new runner raises the job's epoch, and a transaction
 * of an earlier runner can then no longer commit (jobs.md, J1).
 *
 *     statement:  job_create, commit
 *     runner:     run:      job_load, { work, job_advance, job_yield, job_save }, job_complete
 *                 cleanup
 *
 * Jobs are neither catalog objects nor part of backups.
 */
#ifndef CAIRN_SERVER_JOB_JOB_H
#define CAIRN_SERVER_JOB_JOB_H

#include "server/session/session.h"

/* The numbers of kinds and states are stored. */
enum job_kind {
    JOB_INDEX,
    JOB_REWRITE,
    JOB_RESHARD,
    JOB_CHECK,
    JOB_BACKUP,
    JOB_RESTORE,
    JOB_MOVE,
    JOB_KIND_COUNT
};
enum job_state { JOB_RUNNING, JOB_PAUSED, JOB_SUCCEEDED, JOB_FAILED, JOB_CANCELED };
enum { JOB_FIRST_EPOCH = 1 }; /* Its runner is the statement that created the job. */

/* The handle through which one fiber works on a job. Its fields are read-only for a kind. */
struct job {
    struct session *s;
    uint64_t id, epoch;
    uint32_t object_oid;
    const uint8_t *arguments;
    size_t arguments_len;
    enum job_state outcome;    /* It is valid during cleanup. */
    struct job_runner *runner; /* The workers of a job share it. */
    mono_ns saved_at;
    bool is_in_transaction;
};

/* The code of a kind, which statement/job_host.c lists. Both functions are called outside any
 * transaction, and a transaction that they leave open is rolled back. */
struct job_ops {
    /* Continues from the saved checkpoints, and returns 0 when the job is done. It is called again
     * after an error that may pass (classes 08 and 40, and unavailable groups). Other errors fail
     * the job. To pause, cancel or move the job, its task is canceled. The function then frees its
     * memory, keeps what is durable, and returns the error. It is NULL if an outside process runs
     * the kind. */
    int (*run)(struct task *task, struct job *job, struct err *err);
    /* Releases what the job holds, after any outcome. It is repeated until it succeeds, also on
     * another node. If the job's role or database is gone, the session belongs to the bootstrap
     * superuser and to another database. It may be NULL. */
    int (*cleanup)(struct task *task, struct job *job, struct err *err);
};

/* ---- starting ---- */

struct job_spec {
    enum job_kind kind;
    const char *description; /* It must hold no secret. NULL stands for the statement's text. */
    uint32_t object_oid;     /* The table, or 0. */
    const void *arguments;
    size_t arguments_len;
};

/* Creates a job in the session's transaction, so the job exists only if that commits. A DDL
 * statement stores *id in command_result.job_id and returns. The dispatcher then commits and calls
 * job_attend. Temporary objects cannot have jobs, because no other session sees them. */
int job_create(struct task *task, struct session *s, const struct job_spec *spec, uint64_t *id,
               struct err *err) MUST_CHECK;
/* Runs a job that the session has just created and committed, and returns the job's error. If the
 * statement is canceled, so is the job. With the setting detach_jobs, it starts the job in the
 * background, reports the ID in a notice and returns. */
int job_attend(struct task *task, struct session *s, uint64_t id, struct err *err) MUST_CHECK;
/* Creates a job beside the session's transaction, and starts it in the background. */
int job_submit(struct task *task, struct session *s, const struct job_spec *spec, uint64_t *id,
               struct err *err) MUST_CHECK;
/* Waits for a job and returns its error. If the statement is canceled, so is the job. Unless
 * `result` is NULL, it receives the job's result, and the job's phases are sent as notices. */
int job_follow(struct task *task, struct session *s, uint64_t id, struct buf *result,
               struct err *err) MUST_CHECK;
/* Sets *id to the oldest unfinished job that changes the object, or to 0. Checks do not count. */
int job_find_for_object(struct task *task, struct session *s, uint32_t object_oid, uint64_t *id,
                        struct err *err) MUST_CHECK;
typedef int job_inspect_fn(struct job *job, void *arg, struct err *err);
/* Calls `fn` for each job of this kind in the session's database that can still take effect without
 * its client. The handle has the job's arguments, and allows only job_load. Moves are listed for
 * all databases, because tablespaces are shared. */
int job_each_pending(struct task *task, struct session *s, enum job_kind kind, job_inspect_fn *fn,
                     void *arg, struct err *err) MUST_CHECK;
/* Waits until a job has finished, whatever its outcome. lock_timeout limits the wait. A running job
 * that the node itself has started is canceled first. */
int job_wait(struct task *task, struct session *s, uint64_t id, struct err *err) MUST_CHECK;

/* ---- working ---- */

typedef int job_step_fn(struct task *task, struct job *job, void *arg, struct err *err);
/* Calls `step` in a new READ COMMITTED transaction of job->s with a fresh catalog view, checks the
 * epoch, and commits. The step may run DDL. It is rolled back and called again after a closed table
 * gate, a schema change or serialization_failure (40001), so it must not advance a position in
 * memory. Other errors are returned after the rollback. */
int job_transact(struct task *task, struct job *job, job_step_fn *step, void *arg,
                 struct err *err) MUST_CHECK;
/* Lets `txn` commit only while this runner owns the job. A pause or cancel waits for `txn` from
 * then on, so call it last. It is for transactions that job_transact does not run. */
int job_fence(struct task *task, struct job *job, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Within a step, makes the job succeed if and only if the step commits. Call it last. Without it,
 * the job succeeds after `run` has returned 0, unless it is canceled first. */
int job_complete(struct task *task, struct job *job, struct err *err) MUST_CHECK;

/* Stores a checkpoint of up to 1 MiB in a slot, whose number the kind chooses. Within a step it is
 * part of the step's transaction, and otherwise it commits at once. `work` is all the work that the
 * slot stands for. Each call of `run` starts with the sum over all slots as its progress. */
int job_save(struct task *task, struct job *job, uint64_t slot, const struct buf *checkpoint,
             uint64_t work, struct err *err) MUST_CHECK;
/* Stores a checkpoint as job_save does, but commits at once even within a step. */
int job_save_now(struct task *task, struct job *job, uint64_t slot, const struct buf *checkpoint,
                 uint64_t work, struct err *err) MUST_CHECK;
/* Replaces *checkpoint with the committed contents of a slot, which is empty at first. `work` may
 * be NULL. */
int job_load(struct task *task, struct job *job, uint64_t slot, struct buf *checkpoint,
             uint64_t *work, struct err *err) MUST_CHECK;
/* Stores what cairn_job_result() returns. It commits as job_save does, but outlives the job. */
int job_save_result(struct task *task, struct job *job, const struct buf *json,
                    struct err *err) MUST_CHECK;
/* Returns true if this handle has saved nothing for five seconds. */
bool job_is_save_due(const struct job *job);

/* These three only change memory, from which the progress is published every second. Work is
 * counted in rows, or in bytes for backups. The total may be an estimate. */
void job_set_phase(struct job *job, const char *phase);
void job_set_total(struct job *job, uint64_t work);
void job_advance(struct job *job, uint64_t work);
/* Takes back work that has to be done again, and counts it as repeated. */
void job_retreat(struct job *job, uint64_t work);
/* Leaves time for the application, and fails if the runner must stop. Call it after each batch,
 * but never while writers wait for the job. */
int job_yield(struct task *task, struct job *job, struct err *err) MUST_CHECK;

/* Measures the application's load for work that a client paces. The caller frees it with free(). */
struct job_pace *job_pace_create(void);
/* *percent is the share of the time to work beside a busy application. Raises it as far as the load
 * since earlier calls allows. */
int job_pace_raise(struct task *task, struct sql_node *node, struct job_pace *pace,
                   uint8_t *percent, struct err *err) MUST_CHECK;

typedef int job_unit_fn(struct task *task, struct job *worker, uint32_t unit, void *arg,
                        struct err *err);
/* Calls `fn` for each unit below `count`, in up to max_job_workers fibers of this core. Each worker
 * has its own handle and session, so the caller must hold no table lock that a worker also takes.
 * The first error stops all workers and is returned. */
int job_for_each(struct task *task, struct job *job, uint32_t count, job_unit_fn *fn, void *arg,
                 struct err *err) MUST_CHECK;

/* ---- jobs that belong to a client's transaction (jobs.md, J6) ---- */

/* Creates a job beside the session's transaction, and calls `run` within that transaction in place
 * of the kind's function. `run` ends with job_complete, and undoes its own changes if it fails. The
 * job succeeds if those changes commit, and is never paused or resumed. */
int job_run_in_transaction(struct task *task, struct session *s, const struct job_spec *spec,
                           job_step_fn *run, void *arg, struct err *err) MUST_CHECK;
/* After the end of a transaction, waits for a limited time until its jobs have been cleaned up. */
void job_await_transaction(struct task *task, struct session *s);

/* ---- jobs that an outside process runs ----
 *
 * The process calls these SQL functions, each of which commits at once, beside the session's
 * transaction:
 *
 *     cairn_job_begin(kind text, description text, key text) -> id bigint
 *         Returns the caller's unfinished job of that kind and key, or creates one.
 *     cairn_job_claim(id) -> epoch bigint
 *         Makes the caller the runner, and fences earlier ones.
 *     cairn_job_report(id, epoch, phase text, done bigint, total bigint) -> text
 *         Returns 'running', or 'paused', in which case the caller only repeats the report. It is
 *         due every second or so.
 *     cairn_job_save(id, epoch, slot bigint, checkpoint bytea)
 *     cairn_job_load(id, slot) -> bytea
 *     cairn_job_end(id, epoch, error text)
 *         Ends the job and runs its cleanup. An empty error means success.
 *
 * Those with an epoch fail with query_canceled (57014) after a cancel, and with
 * object_not_in_prerequisite_state (55000) after another claim. A pause does not fence such a job.
 * A job without reports is shown as interrupted, and fails after a day.
 */

/* Opens a handle for server code that works for such a process. Its arguments are the key.
 * job_save and job_complete on it are part of the session's current transaction, and fence it. */
int job_open(struct task *task, struct session *s, uint64_t id, uint64_t epoch, struct job **out,
             struct err *err) MUST_CHECK;
void job_close(struct job *job);

/* ---- the same operations for server code ---- */

/* job_external.c: the operations behind the SQL functions for outside processes. Each commits at
 * once, beside the session's transaction. They check no privileges. */

/* Sets *id to the role's job that has this kind and these arguments but no outcome, or to 0. */
int job_external_find(struct task *task, struct session *s, const struct job_spec *spec,
                      uint64_t *id, struct err *err) MUST_CHECK;
/* Finds such a job, or creates it. */
int job_external_begin(struct task *task, struct session *s, const struct job_spec *spec,
                       uint64_t *id, struct err *err) MUST_CHECK;
int job_external_claim(struct task *task, struct session *s, uint64_t id, uint64_t *epoch,
                       struct err *err) MUST_CHECK;

struct job_report {
    uint64_t id, epoch;
    const char *phase;
    uint64_t done, total;
};
int job_external_report(struct task *task, struct session *s, const struct job_report *report,
                        bool *is_paused, struct err *err) MUST_CHECK;
/* Ends the job and waits for its cleanup. `failure` is NULL after a success. */
int job_external_end(struct task *task, struct session *s, uint64_t id, uint64_t epoch,
                     const struct err *failure, struct err *err) MUST_CHECK;
/* Returns the state after any transaction that has called job_complete has ended. */
int job_external_get_state(struct task *task, struct session *s, uint64_t id, enum job_state *state,
                           struct err *err) MUST_CHECK;

/* ---- the node ---- */

/* job_node.c: a node's background runners, and its search for jobs that have lost their runner. */

/* What jobs need from the higher folders. */
struct job_host {
    const struct job_ops *kinds[JOB_KIND_COUNT];
    /* Creates an internal session of the bootstrap superuser. */
    int (*open_session)(struct task *task, struct sql_node *node, struct session_client *client,
                        uint32_t db_oid, struct session **out, struct err *err);
    void (*close_session)(struct task *task, struct session *s);
    /* Runs a step with the retries that job_transact describes, and commits. */
    int (*transact)(struct task *task, struct job *job, job_step_fn *step, void *arg,
                    struct err *err);
    void (*abort)(struct task *task, struct session *s);
};

void job_node_open(struct sql_node *node, const struct job_host *host);
/* Core 0 calls it every second. It does nothing in a healthy cluster without jobs. */
void job_node_tick(struct task *task, struct sql_node *node);
/* Cancels the fibers of the calling core. Returns true once the node has none left. */
bool job_node_stop_core(struct sql_node *node, struct core *core);
void job_node_close(struct sql_node *node);
void job_node_put_metrics(const struct sql_node *node, struct buf *out);

/* Registers the RPC handler, and reads what an earlier crash has left in the store's directory. */
MUST_CHECK int job_crash_open(struct task *task, struct sql_node *node, const char *directory,
                              struct err *err);
/* These two are members of struct crash_config (base/os/crash_handler.h). */
uint64_t job_crash_find(struct task *root);
void job_crash_announce(struct core *core, uint64_t id);

/* Runs a new job in the background, if the transaction that created it has committed. */
void job_node_start(struct sql_node *node, uint64_t id);

/* ---- views and functions ---- */

/* job_sql.c: the views cairn_jobs and cairn_stat_job_errors, and the cairn_job_* functions. */

struct view;

/* Adds a row for each job that the session may see. */
int job_sql_view(struct view *v, struct err *err) MUST_CHECK;
int job_sql_errors_view(struct view *v, struct err *err) MUST_CHECK;
/* Runs one of the functions from HOST_JOB_RESULT to HOST_JOB_END. */
int job_sql_call(struct task *task, struct session *s, enum host_func func,
                 const struct datum *args, struct arena *arena, struct datum *out,
                 struct err *err) MUST_CHECK;

#endif
