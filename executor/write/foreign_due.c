/* foreign_due.c: passes references that are due to the batch checks of foreign.h. */
#include "executor/write/foreign_due.h"

#include "base/runtime/compute.h"
#include "executor/write/foreign.h"

/* The execution of one struct foreign_due. */
struct due_check {
    const struct foreign_due *list;
    struct exec *x;
    struct target target;
    struct foreign_key key;
};

static int open_check(const struct exec_env *env, struct due_check *check, struct err *err)
{
    const struct plan *bytes = exec_plan_bytes(check->list->plan);
    const struct plan_fragment *fragment =
        plan_at(bytes, plan_list_get(bytes, plan_head(bytes)->fragments, 0), struct plan_fragment);
    const struct plan_fill *root = plan_at(bytes, fragment->root, struct plan_fill);

    check->x =
        exec_open_context(check->list->plan, &(struct exec){.env = *env, .read = *env->read});
    if (target_open(check->x, root->target, &check->target, err) ||
        bug_if(check->target.plan->foreign_keys.n != 1, err))
        return err->code;

    plan_off key = plan_list_get(bytes, check->target.plan->foreign_keys, 0);
    check->key.plan = plan_at(bytes, key, struct plan_foreign_key);
    check->key.target = &check->target;
    return 0;
}

/* Returns the values of all references in the order of the searched index. */
static const struct datum *list_values(const struct due_check *check, struct arena *arena)
{
    struct plan_list places = check->key.plan->places;
    struct datum *values = arena_array(arena, struct datum, (size_t)check->list->count * places.n);
    for (uint32_t k = 0; k < places.n; k++) {
        uint32_t place = plan_list_get(&check->x->plan->plan, places, k);
        for (size_t i = 0; i < check->list->count; i++)
            values[i * places.n + k] = check->list->references[i]->values[place];
    }
    return values;
}

static int lock_together(struct due_check *checks, uint32_t count, struct arena *arena,
                         struct err *err)
{
    struct foreign_batch *batches = arena_array(arena, struct foreign_batch, count);
    for (uint32_t i = 0; i < count; i++)
        batches[i] = (struct foreign_batch){.key = &checks[i].key,
                                            .values = list_values(&checks[i], arena),
                                            .count = checks[i].list->count};
    if (foreign_lock_parents(checks->x, batches, count, arena, err))
        return err->code;

    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < batches[i].count; k++) {
            const uint8_t *result = batches[i].results[k];
            checks[i].list->references[k]->is_confirmed = result && *result == KV_ROW_OK;
        }
    return 0;
}

static int search_and_lock(struct due_check *check, struct arena *arena, struct err *err)
{
    uint32_t count = check->list->count;
    bool *passes = arena_array(arena, bool, count);
    if (foreign_check_batch(&check->key, list_values(check, arena), count, passes, arena, err))
        return err->code;

    for (uint32_t i = 0; i < count; i++)
        check->list->references[i]->is_confirmed = passes[i];
    return 0;
}

int foreign_due_lock(const struct exec_env *env, const struct foreign_due *lists, uint32_t count,
                     bool may_wait, struct arena *arena, struct err *err)
{
    struct due_check *checks = arena_array(arena, struct due_check, count);
    bool computes = compute_open(env->task);
    int rc = 0;
    for (uint32_t i = 0; !rc && i < count; i++) {
        checks[i].list = &lists[i];
        rc = open_check(env, &checks[i], err);
    }

    if (!rc && !may_wait)
        rc = lock_together(checks, count, arena, err);
    for (uint32_t i = 0; !rc && may_wait && i < count; i++)
        rc = search_and_lock(&checks[i], arena, err);

    compute_close(env->task, computes);
    for (uint32_t i = 0; i < count; i++)
        exec_close(checks[i].x);
    return rc;
}
