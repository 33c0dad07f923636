/* run.h: one attempt to run a job for a due time, or to recover a run that was lost.
 *
 * The README has the rules S1 to S4. A run has its own fiber on any core. The scheduler owns the
 * struct, and reads only the constant and the atomic members until the run has ended.
 */
#ifndef CAIRN_EXTENSIONS_PG_CRON_RUN_H
#define CAIRN_EXTENSIONS_PG_CRON_RUN_H

#include "server/session/session.h"

struct cron_home;

/* What the scheduler has read from cron.job and cron.job_state. */
struct cron_job {
    int64_t id, claimed_s;
    int64_t run_id; /* The unfinished run, or 0. */
    const char *schedule, *database, *username;
};

struct cron_run {
    struct sql_node *node;
    struct core *core;
    const struct cron_home *home;
    struct cron_job job;
    int64_t due_s;        /* It is 0 if the run only recovers job.run_id. */
    _Atomic uint32_t pid; /* The job's session, or 0 while there is none. */
    _Atomic bool is_canceled;
};

/* The function of the fiber, whose argument is a struct cron_run. It logs its failures. */
void cron_run_execute(struct task *task, void *arg);
/* Terminates the job's session. The caller repeats the call until the run has ended. */
void cron_run_cancel(struct task *task, struct cron_run *run);
/* Fails if `role` is a superuser and cron.enable_superuser_jobs is off. */
int cron_run_check_superuser(const struct session *s, uint32_t role, struct err *err) MUST_CHECK;

#endif
