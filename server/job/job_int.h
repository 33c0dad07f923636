/* job_int.h: what the files of this folder share. */
#ifndef CAIRN_SERVER_JOB_JOB_INT_H
#define CAIRN_SERVER_JOB_JOB_INT_H

#include "server/job/job.h"
#include "server/job/job_store.h"
#include "storage/tablet/node_set.h"

#define JOB_MS UINT64_C(1000000)
#define JOB_HELD_PHASE "held by debug_job_hold_percent"

enum { JOB_CRASHES_KEPT = 16 };

struct job_node {
    const struct job_host *host;
    _Atomic bool has_table;
    _Atomic uint32_t fiber_count;
    struct list *fibers;     /* The background fibers of each core. */
    _Atomic bool wants_scan; /* Any core may set it. */
    /* Only core 0 uses these five. */
    bool is_scanning, was_leader, has_seen_paused;
    uint64_t scanned_catalog_number;
    mono_ns scan_at;
    _Atomic uint64_t running_count, resumed_count, rested_ms, finished_counts[JOB_CANCELED + 1];
    struct list *runners; /* The runners of each core that are calling their kind's code. */
    _Atomic uint64_t crashed_ids[JOB_CRASHES_KEPT], crashed_count; /* See job_crash.h. */
};

/* An outcome that is to be recorded. The state is JOB_RUNNING if there is none. */
struct job_ending {
    enum job_state state;
    struct err error;
};

static inline struct job_ending job_ending_of(const struct err *err)
{
    bool is_canceled = err->code == ERR_QUERY_CANCELED || err->code == ERR_ADMIN_SHUTDOWN;
    return (struct job_ending){is_canceled ? JOB_CANCELED : JOB_FAILED, *err};
}

struct job_pace {
    uint64_t statement_us[NODE_SET_MAX + 1]; /* What each node reported last. */
    uint64_t added_us, load_percent;
    mono_ns sampled_at, rests_until;
    bool is_sampling, has_load;
};

struct job_runner {
    struct job job;
    struct task *task;
    struct job_record record; /* The record as of the last time that the runner locked it. */
    struct job_progress progress;
    struct buf arguments;
    struct job_ending *ending;
    job_step_fn *run; /* If not NULL, the runner works within its session's transaction. */
    void *run_arg;
    struct job_pace pace;
    mono_ns started_at;
    uint64_t saved_work;   /* The work of all checkpoints when `run` was last called. */
    uint32_t futile_count; /* The calls in a row that ended in a conflict and saved no work. */
    bool is_interrupted, is_cleaning, is_leaving, may_hold, is_held;
    struct list_node link; /* In job_node.runners. */
};

static inline bool job_is_conflict(int code)
{
    return strncmp(err_sqlstate(code), "40", 2) == 0;
}

/* ---- job_work.c ---- */

/* Fails unless the runner of `epoch` may commit work. */
int job_check_owner(const struct job_record *record, uint64_t epoch, bool is_cleaning,
                    struct err *err) MUST_CHECK;
/* Starts the progress of a new runner at `done`, and counts what was lost as repeated. */
void job_progress_restart(struct job_progress *progress, const struct session *s, uint64_t done);

/* ---- job_pace.c ---- */

/* Registers the RPC handler. */
void job_pace_serve(struct sql_node *node);
/* Sleeps while the job rests. All its workers rest at the same time. */
int job_pace_rest(struct task *task, struct job_runner *r, struct err *err) MUST_CHECK;

/* ---- job_runner.c ---- */

/* Works on a job that the caller has claimed, until it is finished, paused or taken away. Updates
 * *record. After a failure the caller still owns the job, and must try again with *ending. */
int job_runner_drive(struct task *task, struct session *s, struct job_record *record,
                     struct job_ending *ending, struct err *err) MUST_CHECK;
/* Calls `run` for a new transactional job until it succeeds or the job cannot go on. It records no
 * outcome. */
int job_runner_drive_in_transaction(struct task *task, struct session *s, uint64_t id,
                                    job_step_fn *run, void *arg, struct err *err) MUST_CHECK;

/* ---- job_node.c ---- */

/* Starts a fiber that claims and drives the job if it is still at `epoch`. `ending` may be NULL. */
void job_node_launch(struct sql_node *node, uint64_t id, uint64_t epoch,
                     const struct job_ending *ending);
bool job_node_should_leave(const struct sql_node *node);
bool job_node_is_runner_lost(const struct sql_node *node, const struct job_record *record);

/* ---- job_control.c ---- */

/* Pauses, resumes or ends a job, and starts a runner if it needs one. Does nothing to a job that
 * has an outcome. If `epoch` is not 0, it must be the job's. Returns the new record in *record. */
int job_control_change(struct task *task, struct session *s, struct job_record *record,
                       uint64_t epoch, const struct job_ending *to, struct err *err) MUST_CHECK;
/* Reads the job into *record until it has finished. */
int job_control_wait(struct task *task, struct session *s, struct job_record *record,
                     struct err *err) MUST_CHECK;

/* ---- job_external.c ---- */

/* Runs the functions from HOST_JOB_BEGIN to HOST_JOB_END. A text or bytea goes to `bytes`. */
int job_external_call(struct task *task, struct session *s, enum host_func func,
                      const struct datum *args, uint64_t *number, struct buf *bytes,
                      struct err *err) MUST_CHECK;

/* ---- job_session.c ---- */

struct job_session {
    struct session_client client;
    struct session *s;
    struct session *parent; /* The session that receives its notices, or NULL. */
};

void job_session_encode_settings(const struct session *s, bool keeps_lock_timeout, struct buf *out);
/* Opens a session like that of the job's creator. If that is no longer possible, it opens one for
 * the cleanup and sets *ending. */
int job_session_open(struct task *task, struct sql_node *node, const struct job_record *record,
                     struct job_session *out, struct job_ending *ending,
                     struct err *err) MUST_CHECK;
int job_session_open_worker(struct task *task, struct session *parent, struct job_session *out,
                            struct err *err) MUST_CHECK;
void job_session_close(struct task *task, struct job_session *session);

#endif
