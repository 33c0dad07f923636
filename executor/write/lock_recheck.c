/* lock_recheck.c: locks rows and switches to their newest versions after concurrent updates. */
#include "executor/write/lock_recheck.h"

#include "base/runtime/compute.h"
#include "executor/write/lock_backoff.h"
#include "executor/write/writers.h"
#include "storage/kv_key_lock.h"
#include "storage/kv_lock_order.h"
#include "types/type/numeric/numeric_vec.h"
#include "types/type/type.h"

/* Tombstones can form a cycle, whereas each step of a trace is a later commit. */
enum { UNTRACED_MOVES_MAX = 100 };

/* Overwrites one value of a dense batch. Only numerics have several representations. If the value's
 * differs from the column's, both take the general one. */
static void replace_value(struct batch *rows, uint32_t column, uint32_t i, struct datum value)
{
    struct vec *v = &rows->cols[column];
    if (!value.null && (value.kind != v->kind || value.dec_scale != v->dec_scale)) {
        struct numeric number;
        numeric_vec_to_num(v, NULL, rows->n_rows, rows->arena, v);
        numeric_open(&value, rows->arena, &number);
        value = numeric_close_num(&number, rows->arena);
    }
    vec_put_value(v, i, TYPE_NUMERIC, &value, rows->arena);
}

/* Overwrites row `i` of `rows` with the newer version in row `at` of `changed`. */
static void take_version(const struct relock *l, struct batch *rows, uint32_t i,
                         struct batch *changed, uint32_t at)
{
    for (uint32_t c = 0; c < l->n_columns; c++)
        replace_value(rows, l->columns[c], i, vec_datum(&changed->cols[c], at));
    if (l->ctid_suffix)
        replace_value(rows, l->ctid_suffix, i,
                      datum_bytes(PLAN_CTID_SUFFIX, sizeof PLAN_CTID_SUFFIX - 1));
}

void relock_restore(const struct relock *l, struct batch *rows, uint32_t i,
                    const struct batch *original, uint32_t at)
{
    replace_value(rows, l->key, i, vec_datum(&original->cols[l->key], at));
    for (uint32_t c = 0; c < l->n_columns; c++)
        replace_value(rows, l->columns[c], i, vec_datum(&original->cols[l->columns[c]], at));
    if (l->ctid_suffix)
        replace_value(rows, l->ctid_suffix, i, datum_bytes("", 0));
}

bool relock_skips_rewritten(const struct relock *l)
{
    uint8_t command = l->x->plan->head->command;
    return l->is_locking_clause &&
           (command == PLAN_SELECT || (command == PLAN_INSERT && l->x->sees_writes));
}

static int fail_left_partition(struct err *err)
{
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "tuple to be locked was already moved to another partition due to "
                   "concurrent update");
}

/* Locks whichever row has the key now, and puts its latest version into rows[i]. With KV_ROW_MOVED,
 * *moved_to is the key to which its last row has left. */
static int lock_new_key(const struct relock *l, struct batch *rows, uint32_t i,
                        struct bytes_view key, uint8_t *result, struct datum *moved_to,
                        struct err *err)
{
    struct kv_lock_request request = {.schema = l->schema,
                                      .read = &l->x->read,
                                      .mode = l->mode,
                                      .wait = l->wait,
                                      .n_rows = 1,
                                      .keys = &key,
                                      .column_ids = l->ids,
                                      .n_columns = (uint16_t)l->n_columns};
    struct batch *changed = NULL;
    int rc = kv_lock(l->x->env.task, l->x->env.txn, &request, result, &changed, err);
    if (rc)
        return rc;

    struct datum new_key = {.kind = PHYS_BYTES, .dec_scale = -1, .u.bytes = key};
    if (*result == KV_ROW_OK || *result == KV_ROW_CHANGED)
        vec_put(&rows->cols[l->key], i, &new_key, rows->arena);
    if (!changed)
        return 0;

    if (*result == KV_ROW_MOVED) {
        struct datum next = vec_datum(&changed->cols[l->n_columns], 0);
        *moved_to = compute_copy_datum(&next, rows->arena);
    } else if (*result == KV_ROW_CHANGED) {
        take_version(l, rows, i, changed, 0);
    }
    batch_destroy(changed);
    return 0;
}

static int release_since(const struct exec_env *env, uint32_t since, struct err *err)
{
    if (kv_rollback_to(env->task, env->txn, since, err))
        return err->code;
    kv_unlock_since(env->task, env->txn, since);
    return 0;
}

/* Follows a row whose key was changed by a concurrent update, and locks it at its new key. Other
 * rows may have had the keys on its path, so it is traced before and after each lock (L13). Fails
 * with serialization_failure (40001) in a cycle, or if the row has left its partition. */
static int follow_move(const struct relock *l, struct batch *rows, uint32_t i, struct datum where,
                       bool *gone, struct err *err)
{
    struct kv_followed_row row = {.schema = l->schema,
                                  .until = l->x->read.read_ts,
                                  .key = vec_datum(&rows->cols[l->key], i).u.bytes};
    uint8_t result = KV_ROW_MOVED;
    uint32_t lock_seq = 0;
    for (int untraced_count = 0; untraced_count <= UNTRACED_MOVES_MAX;) {
        if (kv_follow_key_to_present(l->x->env.task, l->x->env.txn, &row, rows->arena, err))
            return err->code;

        bool has_locked_other_row = result == KV_ROW_CHANGED && row.result != KV_ROW_OK;
        if (has_locked_other_row && release_since(&l->x->env, lock_seq, err))
            return err->code;

        /* If the trace has missed a move, the lock still reports it. One to the same key is a move
 * to another partition (target_remove). */
        if (row.result == KV_ROW_OK && result == KV_ROW_MOVED) {
            row.has_left_partition = view_equal(&where.u.bytes, &row.key);
            row.key = view_copy(rows->arena, view_data(&where.u.bytes), where.u.bytes.len);
            row.result = KV_ROW_MOVED;
            untraced_count++;
        }
        if (row.has_left_partition)
            return fail_left_partition(err);

        *gone = row.result == KV_ROW_GONE || result == KV_ROW_GONE;
        if (row.result != KV_ROW_MOVED)
            return 0;

        /* Unlike a savepoint, this new sequence number does not end a bulk load. */
        lock_seq = kv_read_now(l->x->env.txn, &l->x->read).read_seq;

        /* The new key counts as unchanged only if this transaction has written the row there. A
         * query skips such a row, and a writer finds out which command has written it. */
        int rc = lock_new_key(l, rows, i, row.key, &result, &where, err);
        *gone = result == KV_ROW_SKIPPED || (result == KV_ROW_OK && l->is_locking_clause);
        if (rc || *gone)
            return rc;
    }
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent update");
}

/* Returns true if the newer version has the same values in the columns that a KEY SHARE lock
 * protects. Changes to other columns do not matter, and the snapshot's version is then used. */
static bool has_same_keys(const struct relock *l, const struct batch *rows, uint32_t i,
                          const struct batch *changed, uint32_t at)
{
    for (uint32_t k = 0; k < l->n_keys; k++) {
        uint32_t c = l->keys[k];
        struct datum a = vec_datum(&rows->cols[l->columns[c]], i),
                     b = vec_datum(&changed->cols[c], at);
        if (a.null != b.null || (!a.null && type_compare(l->types[c], &a, &b)))
            return false;
    }
    return true;
}

/* Adjusts the results of KEY SHARE locks, which were requested as under READ COMMITTED. A row whose
 * key columns are unchanged counts as unchanged, unless its lock has waited, because PostgreSQL
 * takes an update under FOR UPDATE for a change of the key. At stricter isolation levels, the other
 * changed rows are locked again at that level, which reports the conflict. `of` maps each locked
 * key to its row in `rows`. */
static int check_key_share_results(const struct relock *l, const struct kv_lock_request *locked,
                                   const struct batch *rows, const uint32_t *of,
                                   const struct batch *changed, uint8_t *results, struct err *err)
{
    struct kv_lock_request one = *locked;
    int rc = 0;
    one.read = &l->x->read;
    one.n_rows = 1;
    one.has_waited = NULL;
    for (uint32_t k = 0; k < locked->n_rows && !rc; k++) {
        struct batch *none = NULL;
        if (results[k] == KV_ROW_CHANGED && !locked->has_waited[k] &&
            has_same_keys(l, rows, of[k], changed, k))
            results[k] = KV_ROW_OK;
        if (results[k] == KV_ROW_OK || results[k] == KV_ROW_SKIPPED ||
            one.read->isolation == KV_READ_COMMITTED)
            continue;
        one.keys = &locked->keys[k];
        rc = kv_lock(l->x->env.task, l->x->env.txn, &one, &results[k], &none, err);
        batch_destroy(none);
    }
    return rc;
}

struct lock_call {
    const struct exec_env *env;
    const struct kv_lock_request *request;
    uint8_t *results;
    struct batch **changed;
    bool is_sorted;
};

static int call_lock(void *arg, struct err *err)
{
    const struct lock_call *c = arg;
    if (c->is_sorted)
        return kv_lock_in_order(c->env->task, c->env->txn, c->request, c->results, c->changed, err);
    return kv_lock(c->env->task, c->env->txn, c->request, c->results, c->changed, err);
}

static int request_locks(const struct relock *l, struct lock_call call, struct err *err)
{
    struct lock_backoff rows = {l, call.request->keys, call.request->n_rows};
    call.is_sorted = l->is_sorted;
    return lock_backoff_run(rows, call_lock, &call, err);
}

/* Returns 0 if the table has no stamps. */
static int64_t get_birth(const struct relock *l, const struct batch *rows, uint32_t i)
{
    for (uint32_t c = 0; c < l->n_columns; c++)
        if (l->ids[c] == CATALOG_BIRTH)
            return vec_datum(&rows->cols[l->columns[c]], i).u.i64;
    return 0;
}

/* Replaces row `i` by its newest version, which row `at` of `changed` is or leads to. */
static int take_change(const struct relock *l, struct batch *rows, uint32_t i, uint8_t result,
                       struct batch *changed, uint32_t at, bool *is_live, struct err *err)
{
    int64_t birth = get_birth(l, rows, i);
    bool is_gone = false;
    if (result == KV_ROW_CHANGED) {
        take_version(l, rows, i, changed, at);
    } else {
        writers_note_move(l->x);
        if (follow_move(l, rows, i, vec_datum(&changed->cols[l->n_columns], at), &is_gone, err))
            return err->code;
    }

    /* Storage forgets the moves of a large transaction, so another row can have the key. */
    *is_live = !is_gone;
    if (is_gone || get_birth(l, rows, i) == birth)
        return 0;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent update");
}

int relock_rows(const struct relock *l, struct batch *rows, bool *live, bool *changed_out,
                struct err *err)
{
    uint32_t n = rows->n_rows, m = 0, live_count = 0;
    for (uint32_t i = 0; i < n; i++)
        live_count += live[i];
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, live_count + 1);
    uint32_t *of = arena_array(rows->arena, uint32_t, live_count + 1);
    uint8_t *results = arena_array(rows->arena, uint8_t, live_count + 1);
    for (uint32_t i = 0; i < n; i++) {
        /* A null key comes from the null-extended side of an outer join. */
        if (!live[i] || vec_is_null(&rows->cols[l->key], i))
            continue;
        keys[m] = ((struct bytes_view *)rows->cols[l->key].data)[i];
        of[m++] = i;
    }
    if (m == 0)
        return 0;

    struct kv_read read = l->x->read;
    bool skips_rewritten = l->with_writes == WITH_WRITES_NONE
                               ? relock_skips_rewritten(l)
                               : l->with_writes == WITH_WRITES_SKIPPED;
    struct kv_lock_request request = {.schema = l->schema,
                                      .read = &read,
                                      .mode = l->mode,
                                      .wait = l->wait,
                                      .same_row = !l->has_locked_input,
                                      .skips_rewritten = skips_rewritten,
                                      .skips_own_writes = l->with_writes == WITH_WRITES_SKIPPED,
                                      .n_rows = m,
                                      .keys = keys,
                                      .column_ids = l->ids,
                                      .n_columns = (uint16_t)l->n_columns};
    struct batch *changed = NULL;
    if (l->mode == KV_LOCK_KEY_SHARE) {
        read.isolation = KV_READ_COMMITTED;
        request.has_waited = arena_array(rows->arena, bool, m);
    }
    int rc = request_locks(l, (struct lock_call){&l->x->env, &request, results, &changed}, err);
    if (!rc && request.has_waited)
        rc = check_key_share_results(l, &request, rows, of, changed, results, err);
    for (uint32_t k = 0; rc == 0 && k < m; k++) {
        uint32_t i = of[k];
        switch ((enum kv_row_result)results[k]) {
        case KV_ROW_CHANGED:
        case KV_ROW_MOVED:
            changed_out[i] = true;
            rc = take_change(l, rows, i, results[k], changed, k, &live[i], err);
            break;
        case KV_ROW_GONE:
        case KV_ROW_SKIPPED:
            live[i] = false;
            break;
        default:
            break;
        }
    }
    batch_destroy(changed);
    if (rc == ERR_LOCK_NOT_AVAILABLE && l->wait == KV_NOWAIT)
        return err_set(err, ERR_LOCK_NOT_AVAILABLE,
                       "could not obtain lock on row in relation \"%s\"", l->table);
    return rc;
}

int relock_skip_written(const struct relock *l, uint32_t table_oid, struct batch *rows, bool *live,
                        struct err *err)
{
    bool *is_unwritten = arena_memdup(rows->arena, live, rows->n_rows);
    if (writers_claim(l->x, table_oid, &rows->cols[l->key], rows->n_rows, is_unwritten, false, err))
        return err->code;
    if (memcmp(live, is_unwritten, rows->n_rows) == 0)
        return 0;

    /* The statement has these locks already. The request only identifies the rows. */
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, rows->n_rows);
    struct kv_lock_request request = {.schema = l->schema,
                                      .read = &l->x->read,
                                      .mode = KV_LOCK_NO_KEY_UPDATE,
                                      .wait = l->wait,
                                      .same_row = !l->has_locked_input,
                                      .keys = keys};
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (live[i] && !is_unwritten[i])
            keys[request.n_rows++] = vec_datum(&rows->cols[l->key], i).u.bytes;

    uint8_t *results = arena_array(rows->arena, uint8_t, request.n_rows);
    struct batch *changed = NULL;
    int rc = kv_lock(l->x->env.task, l->x->env.txn, &request, results, &changed, err);
    batch_destroy(changed);
    for (uint32_t i = 0, k = 0; !rc && i < rows->n_rows; i++)
        if (live[i] && !is_unwritten[i])
            live[i] = results[k++] == KV_ROW_MOVED;
    return rc;
}

/* ---- the recheck ---- */

int relock_open_steps(struct exec *x, plan_off first, struct relock_step **out, struct err *err)
{
    *out = NULL;
    for (plan_off at = first; at; at = (*out)->plan->next, out = &(*out)->next) {
        *out = op_alloc(x, sizeof **out);
        (*out)->plan = plan_at(&x->plan->plan, at, struct plan_recheck);
        plan_off program = (*out)->plan->program;
        if (!program_may_open_late(x, program) && program_open(x, program, &(*out)->program, err))
            return err->code;
    }
    return 0;
}

static int run_assignment(struct exec *x, struct relock_step *step, struct batch *rows,
                          struct err *err)
{
    uint32_t column = plan_list_get(&x->plan->plan, step->plan->columns, 0), done_count;
    struct vec values;
    if (expr_eval(x->env.task, step->program.exec, rows, rows->n_sel, &values, rows->arena,
                  &done_count, err))
        return err->code;
    for (uint32_t i = 0; i < rows->n_sel; i++)
        replace_value(rows, column, rows->sel[i], vec_datum(&values, rows->sel[i]));
    return 0;
}

static int run_condition(struct exec *x, struct relock_step *step, struct batch *rows, bool *live,
                         struct err *err)
{
    struct batch passed = *rows;
    uint32_t seen_count;
    if (program_filter(x, &step->program, &passed, BATCH_ROWS, &seen_count, err))
        return err->code;
    for (uint32_t i = 0, k = 0; i < rows->n_sel; i++) {
        uint32_t row = rows->sel[i];
        if (k < batch_count(&passed) && batch_row(&passed, k) == row) {
            k++;
            continue;
        }
        live[row] = step->plan->action != PLAN_RECHECK_DROP;
        for (uint32_t c = 0; c < step->plan->columns.n; c++)
            vec_set_null(&rows->cols[plan_list_get(&x->plan->plan, step->plan->columns, c)], row,
                         rows->arena);
    }
    return 0;
}

int relock_recheck(struct exec *x, struct relock_step *steps, struct batch *rows, bool *live,
                   const bool *changed, struct err *err)
{
    uint16_t *sel = arena_array(rows->arena, uint16_t, rows->n_rows + 1);
    struct batch view = *rows;
    view.sel = sel;
    for (struct relock_step *step = steps; step; step = step->next) {
        view.n_sel = 0;
        for (uint32_t i = 0; i < rows->n_rows; i++)
            if (live[i] && changed[i])
                sel[view.n_sel++] = (uint16_t)i;
        if (!view.n_sel)
            break;
        if (!step->program.exec && program_open(x, step->plan->program, &step->program, err))
            return err->code;
        if (step->plan->action == PLAN_RECHECK_ASSIGN ? run_assignment(x, step, &view, err)
                                                      : run_condition(x, step, &view, live, err))
            return err->code;
    }
    return 0;
}
