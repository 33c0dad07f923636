/* update_lock.c: chooses the row lock of an UPDATE by the values of its keys. */
#include "executor/write/update_lock.h"

#include "executor/write/trigger.h"
#include "storage/kv_write_many.h"
#include "types/type/type.h"

/* An assignment with one of these traits must run only once for a row. */
enum { UNREPEATABLE = EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBPLAN | EXPR_HAS_HOST };

bool update_lock_is_key(const struct target *t, uint32_t column)
{
    for (uint32_t i = 0; i < t->n_indexes; i++) {
        const struct target_index *index = &t->indexes[i];
        const struct exclusion *e = index->exclusion;
        for (uint32_t k = 0; e && e->plan->without_overlaps && k < e->plan->keys.n; k++)
            if (e->keys[k]->column == column)
                return true;
        bool is_key = index->plan->unique && !index->plan->inputs.n;
        for (uint32_t k = 0; is_key && k < index->plan->key.n; k++)
            if (index->parts[k]->column == column)
                return true;
    }
    return false;
}

static bool differs(uint32_t type, const struct vec *old, const struct vec *assigned, uint32_t row)
{
    struct datum before = vec_datum(old, row), after = vec_datum(assigned, row);
    return before.null != after.null || (!before.null && type_compare(type, &before, &after));
}

int update_lock_predict(const struct target *t, const struct program *set, uint32_t set_count,
                        const struct batch *rows, const bool *live, struct relock *lock,
                        struct err *err)
{
    lock->mode = KV_LOCK_UPDATE;
    if (triggers_precede_changes(t)) /* As in PostgreSQL, the assigned columns decide. */
        return 0;
    uint16_t *selection = arena_array(rows->arena, uint16_t, rows->n_rows);
    struct batch view = *rows;
    view.sel = selection;
    view.n_sel = 0;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (live[i])
            selection[view.n_sel++] = (uint16_t)i;
    for (uint32_t c = 0; c < set_count; c++) {
        struct vec assigned;
        uint32_t computed;
        if (!set[c].exec || !update_lock_is_key(t, c))
            continue;
        if (set[c].traits & UNREPEATABLE)
            return 0;
        if (programs_eval(t->x, &set[c], 1, &lock->types[c], &view, &assigned, &computed, err))
            return err->code;
        vec_flatten(&assigned, selection, view.n_sel, rows->arena);
        for (uint32_t i = 0; i < view.n_sel; i++)
            if (differs(lock->types[c], &rows->cols[c], &assigned, selection[i]))
                return 0;
    }
    lock->mode = KV_LOCK_NO_KEY_UPDATE;
    return 0;
}

int update_lock_raise(const struct target *t, const struct relock *lock, const struct batch *old,
                      const struct batch *new_rows, struct err *err)
{
    if (lock->mode == KV_LOCK_UPDATE)
        return 0;
    bool *has_new_key = arena_array(old->arena, bool, old->n_rows);
    for (uint32_t c = 0; c < t->n_row; c++) {
        bool is_key = update_lock_is_key(t, c);
        for (uint32_t i = 0; is_key && i < old->n_rows; i++)
            has_new_key[i] |= differs(lock->types[c], &old->cols[c], &new_rows->cols[c], i);
    }
    struct bytes_view *keys = arena_array(old->arena, struct bytes_view, old->n_rows);
    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    struct kv_lock_request request = {.schema = lock->schema,
                                      .read = &read,
                                      .mode = KV_LOCK_UPDATE,
                                      .wait = KV_WAIT,
                                      .keys = keys};
    for (uint32_t i = 0; i < old->n_rows; i++)
        if (has_new_key[i])
            keys[request.n_rows++] = vec_datum(&old->cols[lock->key], i).u.bytes;
    if (!request.n_rows)
        return 0;
    struct batch *changed = NULL;
    uint8_t *results = arena_array(old->arena, uint8_t, request.n_rows);
    int rc = kv_lock(t->x->env.task, t->x->env.txn, &request, results, &changed, err);
    batch_destroy(changed);
    return rc;
}

/* Returns whether a program or one of its subqueries calls a function that may wait for a lock. */
static bool may_wait(const struct program *programs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (programs[i].traits & EXPR_WAITS &&
            programs[i].traits & (EXPR_HAS_HOST | EXPR_HAS_VOLATILE))
            return true;
    return false;
}

void target_limit_announcements(struct target *t, const struct program *programs, uint32_t count)
{
    uint32_t flags = t->x->plan->head->flags;
    bool has_locking_clause = flags & (PLAN_PLAIN_INSERT - PLAN_FIRST_LOCK);
    if (triggers_precede_changes(t) || may_wait(programs, count) ||
        may_wait(t->checks, t->plan->checks.n) || flags & PLAN_CALLS_STABLE || has_locking_clause)
        kv_forgo_announcements(t->x->env.txn);
}
