/* host_access.h: who may call those of the host's functions that need more than EXECUTE. */
#ifndef CAIRN_SERVER_SQL_HOST_HOST_ACCESS_H
#define CAIRN_SERVER_SQL_HOST_HOST_ACCESS_H

#include "server/sql/host/host_int.h"

/* Before the call is answered. task: NULL for one that does not wait. */
int host_admit(struct task *task, struct host_answer *a, enum host_func func,
               struct err *err) MUST_CHECK;
/* May the session see what another one of this role does? */
bool host_may_watch(const struct session *s, uint32_t role);

#endif
