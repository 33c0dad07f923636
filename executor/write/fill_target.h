/* fill_target.h: opens the target table of a FILL plan for code that replaces the FILL operator. */
#ifndef CAIRN_EXECUTOR_WRITE_FILL_TARGET_H
#define CAIRN_EXECUTOR_WRITE_FILL_TARGET_H

#include "executor/write/write_int.h"

typedef int fill_target_fn(struct target *target, void *arg, struct err *err);

/* Opens an execution of `plan` and its target, calls `fn` as a computation (compute.h), and closes
 * the execution. */
int fill_target_run_loaded(struct exec_plan *plan, const struct exec_env *env, fill_target_fn *fn,
                           void *arg, struct err *err) MUST_CHECK;
/* Loads `plan` for one call of fill_target_run_loaded. */
int fill_target_run(const struct plan *plan, const struct exec_env *env, fill_target_fn *fn,
                    void *arg, struct err *err) MUST_CHECK;

#endif
