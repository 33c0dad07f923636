/* check.h: cairn_check(), cairn_check_catalog(), and the functions that repair what they find. */
#ifndef CAIRN_SERVER_CHECK_CHECK_H
#define CAIRN_SERVER_CHECK_CHECK_H

#include "server/job/job.h"

extern const struct job_ops check_job_ops;

/* Runs one of the functions from HOST_CHECK to HOST_REPAIR_REPLICA. The result is JSON text in
 * `arena`. Findings are part of the result and do not make the call fail. */
int check_call(struct task *task, struct session *s, enum host_func func, const struct datum *args,
               struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;

#endif
