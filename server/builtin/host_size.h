/* host_size.h: pg_relation_size() and the other functions that return the size of stored data.
 *
 * A size is that of one replica, as the leaders report it. It includes unflushed rows. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_SIZE_H
#define CAIRN_SERVER_BUILTIN_HOST_SIZE_H

#include "server/builtin/host_int.h"

int host_size_call(struct task *task, struct host_answer *a, enum host_func func,
                   struct err *err) MUST_CHECK;

#endif
