/* exec_run.h: exec_run loads a plan that returns no rows, runs it to completion and frees it. */
#ifndef CAIRN_EXECUTOR_EXEC_RUN_H
#define CAIRN_EXECUTOR_EXEC_RUN_H

#include "executor/exec.h"

int exec_run(const struct plan *plan, const struct exec_env *env, struct err *err) MUST_CHECK;

#endif
