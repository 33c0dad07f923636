/* exec_run.h: a plan that gives no rows, from its bytes to its end. */
#ifndef CAIRN_EXECUTOR_EXEC_RUN_H
#define CAIRN_EXECUTOR_EXEC_RUN_H

#include "executor/exec.h"

int exec_run(const struct plan *plan, const struct exec_env *env, struct err *err) MUST_CHECK;

#endif
