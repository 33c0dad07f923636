/* exec_run.c: runs a plan that returns no rows. */
#include "executor/exec_run.h"

int exec_run(const struct plan *plan, const struct exec_env *env, struct err *err)
{
    struct exec_plan *loaded;
    struct exec *x;
    struct batch *none = NULL;
    int rc = exec_plan_load(plan, &loaded, err);
    if (rc)
        return rc;
    rc = exec_open(loaded, env, &x, err);
    if (!rc) {
        rc = exec_next(x, BATCH_ROWS, &none, err);
        batch_destroy(none);
        exec_close(x);
    }
    exec_plan_unref(loaded);
    return rc;
}
