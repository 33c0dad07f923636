/* host_access.h: privilege checks for the built-in functions that require more than EXECUTE. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_ACCESS_H
#define CAIRN_SERVER_BUILTIN_HOST_ACCESS_H

#include "server/builtin/host_int.h"

/* Checks that the session's role may make this call, and fails if it may not. Call it before
 * evaluating the function. `task` is NULL for a function that cannot wait. */
int host_admit(struct task *task, struct host_answer *a, enum host_func func,
               struct err *err) MUST_CHECK;
/* Returns true if the session may see the activity of another session that belongs to `role`. */
bool host_may_watch(const struct session *s, uint32_t role);

#endif
