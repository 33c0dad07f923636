/* slot_function.h: the SQL functions that manage and read replication slots. */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_FUNCTION_H
#define CAIRN_SERVER_REPLICATION_SLOT_FUNCTION_H

#include "server/builtin/host_answer.h"

/* Answers the functions whose names in host.def begin with SLOT. */
int slot_function_call(struct host_answer *a, enum host_func func, struct err *err) MUST_CHECK;

#endif
