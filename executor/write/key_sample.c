/* key_sample.c: computes the index keys of sampled rows. */
#include "executor/write/key_sample.h"

#include "base/runtime/compute.h"
#include "executor/write/fill_target.h"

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

static int sample_source(struct target *target, void *arg, struct err *err)
{
    const struct key_sampler *sampler = arg;
    struct exec *x = target->x;
    struct batch *rows = NULL;
    int rc = 0;
    while (!rc && !(rc = x->env.source(x->env.source_ctx, x->env.task, BATCH_ROWS, &rows, err)) &&
           rows) {
        sampler->thin(sampler->skew, rows);
        rc = batch_count(rows) ? add_keys(target, rows, sampler, err) : compute_check(100, err);
        batch_destroy(rows);
    }
    return rc;
}

int exec_sample_keys(const struct plan *plan, const struct exec_env *env,
                     const struct key_sampler *sampler, struct err *err)
{
    return fill_target_run(plan, env, sample_source, (void *)sampler, err);
}
