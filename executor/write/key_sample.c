/* key_sample.c: computes the index keys of sampled rows. */
#include "executor/write/key_sample.h"

#include "base/runtime/compute.h"
#include "executor/write/write_int.h"

static int add_keys(struct target *t, struct batch *sampled, const struct key_sampler *sampler,
                    struct err *err)
{
    struct batch *rows = batch_compact(sampled, t->x->env.account);
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, 1, rows, NULL, keys, rows->arena, err);
    for (uint32_t i = 0; !rc && i < rows->n_rows; i++) {
        if (keys[i].len) /* A partial index has no key for some rows. */
            sampler->add(sampler->skew, &keys[i]);
        rc = compute_check(4, err);
    }
    batch_destroy(rows);
    return rc;
}

static int sample_source(struct exec *x, const struct key_sampler *sampler, struct err *err)
{
    struct target target = {0};
    struct batch *rows = NULL;
    bool computes = compute_open(x->env.task);
    int rc = target_open(x, ((const struct plan_fill *)x->root->plan)->target, &target, err);
    while (!rc && !(rc = x->env.source(x->env.source_ctx, x->env.task, BATCH_ROWS, &rows, err)) &&
           rows) {
        sampler->thin(sampler->skew, rows);
        rc = batch_count(rows) ? add_keys(&target, rows, sampler, err) : compute_check(100, err);
        batch_destroy(rows);
    }
    compute_close(x->env.task, computes);
    return rc;
}

int exec_sample_keys(const struct plan *plan, const struct exec_env *env,
                     const struct key_sampler *sampler, struct err *err)
{
    struct exec_plan *loaded;
    struct exec *x;
    int rc = exec_plan_load(plan, &loaded, err);
    if (rc)
        return rc;
    rc = exec_open(loaded, env, &x, err);
    if (!rc) {
        rc = sample_source(x, sampler, err);
        exec_close(x);
    }
    exec_plan_unref(loaded);
    return rc;
}
