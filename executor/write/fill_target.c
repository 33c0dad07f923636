/* fill_target.c: opens and closes the execution of a FILL plan. */
#include "executor/write/fill_target.h"

#include "base/runtime/compute.h"

int fill_target_run_loaded(struct exec_plan *plan, const struct exec_env *env, fill_target_fn *fn,
                           void *arg, struct err *err)
{
    struct target target = {0};
    struct exec *x;
    int rc = exec_open(plan, env, &x, err);
    if (rc)
        return rc;
    bool computes = compute_open(env->task);
    rc = target_open(x, ((const struct plan_fill *)x->root->plan)->target, &target, err);
    if (!rc)
        rc = fn(&target, arg, err);
    compute_close(env->task, computes);
    exec_close(x);
    return rc;
}

int fill_target_run(const struct plan *plan, const struct exec_env *env, fill_target_fn *fn,
                    void *arg, struct err *err)
{
    struct exec_plan *loaded;
    int rc = exec_plan_load(plan, &loaded, err);
    if (rc)
        return rc;
    rc = fill_target_run_loaded(loaded, env, fn, arg, err);
    exec_plan_unref(loaded);
    return rc;
}
