/* job_external.h: the operations behind the SQL functions for outside processes, which job.h
 * describes. Each commits at once, beside the session's transaction. They check no privileges. */
#ifndef CAIRN_SERVER_JOB_JOB_EXTERNAL_H
#define CAIRN_SERVER_JOB_JOB_EXTERNAL_H

#include "server/job/job.h"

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

#endif
