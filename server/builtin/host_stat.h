/* host_stat.h: the statistics views and their functions, which server/monitor implements. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_STAT_H
#define CAIRN_SERVER_BUILTIN_HOST_STAT_H

#include "server/builtin/host_int.h"

/* Adds the rows of a statistics view. It adds nothing for any other system table. */
int host_stat_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                   struct err *err) MUST_CHECK;
/* Answers the functions from HOST_PG_BLOCKING_PIDS to HOST_PG_STAT_STATEMENTS_RESET. */
int host_stat_call(struct task *task, struct host_answer *a, enum host_func func,
                   struct err *err) MUST_CHECK;

#endif
