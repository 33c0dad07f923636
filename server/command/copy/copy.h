/* copy.h: the entry point through which a session runs COPY FROM and COPY TO. */
#ifndef CAIRN_SERVER_COMMAND_COPY_COPY_H
#define CAIRN_SERVER_COMMAND_COPY_COPY_H

#include "server/query/portal/portal.h"

int copy_run(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
             struct err *err) MUST_CHECK;

#endif
