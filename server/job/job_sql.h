/* job_sql.h: the views cairn_jobs and cairn_stat_job_errors, and the cairn_job_* functions. */
#ifndef CAIRN_SERVER_JOB_JOB_SQL_H
#define CAIRN_SERVER_JOB_JOB_SQL_H

#include "server/monitor/view.h"

/* Adds a row for each job that the session may see. */
int job_sql_view(struct view *v, struct err *err) MUST_CHECK;
int job_sql_errors_view(struct view *v, struct err *err) MUST_CHECK;
/* Runs one of the functions from HOST_JOB_RESULT to HOST_JOB_END. */
int job_sql_call(struct task *task, struct session *s, enum host_func func,
                 const struct datum *args, struct arena *arena, struct datum *out,
                 struct err *err) MUST_CHECK;

#endif
