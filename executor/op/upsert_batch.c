/* upsert_batch.c: writes a batch of ON CONFLICT DO UPDATE rows with a fixed number of requests.
 *
 * The steps are: insert into the arbiter index, lock and read the rows that were in the way,
 * compute their new versions, and write everything else. No step waits for another transaction,
 * because waiting while later rows are locked could deadlock with a client that sorts its keys.
 */
#include "executor/op/upsert_batch.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/write/key_set.h"
#include "executor/write/trigger.h"
#include "executor/write/write_all.h"
#include "executor/write/writers.h"
#include "storage/kv_key_lock.h"

/* The steps of an attempt return 0, an error code, or this value if the rows must be written one at
 * a time. */
enum { NEEDS_ORDER = -1 };

struct attempt {
    const struct upsert *upsert;
    struct target *target;
    struct exec *x;
    struct upsert_result *result;
    struct arena *arena; /* That of result->proposed. */
    uint32_t arbiter;
    bool *is_new; /* For each proposed row, whether the arbiter accepted it. */
    uint8_t *actions;
    /* The existing rows: their positions among the proposed rows, and their keys in the arbiter and
     * in the table. After compute_updates, only the rows to update are left. */
    uint32_t n_existing;
    uint32_t *positions;
    struct bytes_view *arbiter_keys, *table_keys;
};

/* ---- which statements qualify ---- */

/* Returns whether the programs may be run in any order and more than once. */
static bool are_repeatable(const struct program *programs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (programs[i].traits & (EXPR_IN_TURN | EXPR_WAITS | EXPR_HAS_HOST | EXPR_HAS_SUBPLAN))
            return false;
    return true;
}

static uint32_t find_arbiter(const struct upsert *upsert)
{
    return plan_list_get(&upsert->target->x->plan->plan, upsert->plan->arbiters, 0);
}

bool upsert_may_batch(const struct upsert *upsert)
{
    const struct target *t = upsert->target;
    struct exec *x = t->x;
    if (!OPTIMIZATION(batched_upsert) || upsert->plan->on_conflict != PLAN_CONFLICT_UPDATE ||
        upsert->plan->arbiters.n != 1 || (upsert->plan->role.shares && !writers_are_disjoint(x)))
        return false;
    for (uint32_t i = 0; i < t->n_indexes; i++) {
        const struct target_index *index = &t->indexes[i];
        if (index->exclusion || index->plan->partial ||
            !kv_may_lock_keys(x->env.txn, index->schema) || !are_repeatable(&index->predicate, 1) ||
            !are_repeatable(index->exprs, index->plan->exprs.n))
            return false;
    }
    return t->indexes[find_arbiter(upsert)].plan->unique &&
           are_repeatable(upsert->set, upsert->plan->set.n) && are_repeatable(upsert->where, 1) &&
           are_repeatable(t->checks, t->plan->checks.n) &&
           are_repeatable(t->generated, t->plan->generated.n);
}

/* ---- keys ---- */

/* An empty key stands for a row that has no entry in a partial index. */
static bool has_duplicates(struct bytes_view *keys, uint32_t count, struct arena *arena)
{
    struct vec vector = key_set_vector(keys, count);
    uint64_t *hashes = arena_array(arena, uint64_t, count);
    struct row_table seen;
    bool is_first = true;
    keys_hash(&vector, 1, count, hashes);
    row_table_init(&seen, 1, arena);
    for (uint32_t i = 0; i < count && is_first; i++)
        if (keys[i].len)
            (void)row_table_find(&seen, &vector, i, hashes[i], true, &is_first);
    row_table_done(&seen);
    return !is_first;
}

int upsert_find_null_key(struct target *t, uint32_t index, struct batch *rows,
                         const uint8_t *results, uint32_t *row, struct err *err)
{
    const struct target_index *arbiter = &t->indexes[index];
    *row = rows->n_rows;
    if (!index || arbiter->exclusion || arbiter->plan->nulls_not_distinct ||
        !memchr(results, KV_ROW_EXISTS, rows->n_rows))
        return 0;
    struct index_input in;
    bool *exists = arena_array(rows->arena, bool, rows->n_rows);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        exists[i] = results[i] == KV_ROW_EXISTS;
    if (target_compute(t, index, rows, exists, &in, rows->arena, err))
        return err->code;
    for (uint32_t i = 0; i < in.n && *row == rows->n_rows; i++)
        for (uint32_t k = 0; k < arbiter->plan->n_unique; k++)
            if (target_key_value(arbiter->parts[k], rows, &in, in.rows[i]).null)
                *row = in.rows[i];
    return 0;
}

/* With `note`, these rows count as written from now on. Otherwise, returns NEEDS_ORDER if the
 * statement has written one of them. */
static int claim_rows(struct attempt *a, struct bytes_view *keys, uint32_t count, bool note,
                      struct err *err)
{
    if (!count)
        return 0;

    struct vec vector = key_set_vector(keys, count);
    bool *is_unwritten = memset(arena_alloc(a->arena, count), true, count);
    if (writers_claim(a->x, a->target->plan->table_oid, &vector, count, is_unwritten, note, err))
        return err->code;
    return !note && memchr(is_unwritten, false, count) ? NEEDS_ORDER : 0;
}

/* Returns NEEDS_ORDER unless the rows have exactly these keys in the index. */
static int expect_keys(struct attempt *a, uint32_t index, struct batch *rows,
                       const struct bytes_view *expected, struct err *err)
{
    struct bytes_view *keys = arena_array(a->arena, struct bytes_view, rows->n_rows);
    if (target_keys(a->target, index, rows, NULL, keys, a->arena, err))
        return err->code;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (!view_equal(&keys[i], &expected[i]))
            return NEEDS_ORDER;
    return 0;
}

/* ---- inserting ---- */

/* Inserts the new rows into a unique index. `results` receives an enum kv_row_result for each
 * proposed row. */
static int insert_entries(struct attempt *a, uint32_t index, uint8_t *results, struct err *err)
{
    struct target *t = a->target;
    t->skips_locked = true;
    int rc = target_write(t, index, KV_INSERT, a->result->proposed, a->is_new, results, false, NULL,
                          a->arena, err);
    t->skips_locked = false;
    return rc;
}

/* Inserts all rows into the arbiter, which divides them into new and existing ones. */
static int insert_into_arbiter(struct attempt *a, struct err *err)
{
    struct batch *rows = a->result->proposed;
    uint8_t *results = arena_array(a->arena, uint8_t, rows->n_rows);
    if (target_keys(a->target, a->arbiter, rows, NULL, a->arbiter_keys, a->arena, err))
        return err->code;
    if (has_duplicates(a->arbiter_keys, rows->n_rows, a->arena))
        return NEEDS_ORDER;
    memset(a->is_new, true, rows->n_rows);
    uint32_t null_row;
    if (insert_entries(a, a->arbiter, results, err) ||
        upsert_find_null_key(a->target, a->arbiter, rows, results, &null_row, err))
        return err->code;
    if (null_row < rows->n_rows)
        return NEEDS_ORDER;
    for (uint32_t i = 0; i < rows->n_rows; i++) {
        if (results[i] != KV_ROW_OK && results[i] != KV_ROW_EXISTS)
            return NEEDS_ORDER;
        a->is_new[i] = results[i] == KV_ROW_OK;
        a->actions[i] = a->is_new[i] ? UPSERT_INSERTED : UPSERT_NOTHING;
        if (a->is_new[i])
            continue;
        a->arbiter_keys[a->n_existing] = a->arbiter_keys[i];
        a->positions[a->n_existing++] = i;
    }
    return 0;
}

/* Writes the new rows to all indexes except the arbiter. The entries of non-unique indexes contain
 * the table key, which is locked by then, so they are written together and cannot conflict. */
static int insert_into_others(struct attempt *a, struct err *err)
{
    struct target *t = a->target;
    struct batch *rows = a->result->proposed;
    uint8_t *results = arena_array(a->arena, uint8_t, rows->n_rows);
    struct index_write *puts = arena_array(a->arena, struct index_write, t->n_indexes);
    uint32_t n_puts = 0;
    for (uint32_t index = 0; index < t->n_indexes; index++) {
        if (!t->indexes[index].plan->unique)
            puts[n_puts++] =
                (struct index_write){.index = index, .op = KV_PUT, .rows = rows, .pick = a->is_new};
        if (!t->indexes[index].plan->unique || index == a->arbiter)
            continue;
        if (insert_entries(a, index, results, err))
            return err->code;
        for (uint32_t i = 0; i < rows->n_rows; i++)
            if (results[i] != KV_ROW_OK)
                return NEEDS_ORDER;
    }
    return n_puts ? target_write_all(t, puts, n_puts, a->arena, err) : 0;
}

/* Completes the insertion of the new rows, and stores their table keys in `keys`. */
static int finish_inserts(struct attempt *a, struct bytes_view *keys, uint32_t *count,
                          struct err *err)
{
    struct batch *rows = a->result->proposed;
    uint16_t *sel = arena_array(a->arena, uint16_t, rows->n_rows);
    int rc = insert_into_others(a, err);
    if (rc)
        return rc;
    if (target_keys(a->target, 0, rows, a->is_new, keys, a->arena, err))
        return err->code;
    for (uint32_t i = 0; i < rows->n_rows; i++) {
        if (!a->is_new[i])
            continue;
        sel[*count] = (uint16_t)i;
        keys[(*count)++] = keys[i];
    }
    if (!*count || !a->target->plan->checks.n)
        return 0;
    struct batch view = batch_view(rows, sel, *count);
    struct batch *inserted = batch_slice(a->x, &view, 0, *count);
    rc = target_check_views(a->target, inserted, err);
    batch_destroy(inserted);
    return rc;
}

/* ---- reading the existing rows ---- */

/* Locks the existing rows' entries in one index, and reads their columns `ids` into `rows`. */
static int lock_entries(struct attempt *a, uint32_t index, const struct bytes_view *keys,
                        uint8_t mode, const uint32_t *ids, struct batch *rows, struct err *err)
{
    struct exec *x = a->x;
    struct kv_key_list list = {.schema = a->target->indexes[index].schema,
                               .n_keys = a->n_existing,
                               .keys = keys,
                               .results = arena_array(a->arena, uint8_t, a->n_existing),
                               .n_columns = rows->n_cols,
                               .column_ids = ids,
                               .columns = rows->cols};
    rows->n_rows = a->n_existing;
    if (kv_lock_keys(x->env.task, x->env.txn, &x->read, mode, &list, 1, rows->arena, err))
        return err->code;
    for (uint32_t i = 0; i < a->n_existing; i++)
        if (list.results[i] != KV_ROW_OK)
            return NEEDS_ORDER;
    return compute_check(rows->n_rows * rows->n_cols, err);
}

/* Finds the table keys of the existing rows in their entries of the arbiter index. */
static int follow_arbiter(struct attempt *a, struct err *err)
{
    const struct target_index *table = &a->target->indexes[0];
    uint32_t n_parts = table->plan->key.n;
    uint32_t *ids = arena_array(a->arena, uint32_t, n_parts);
    struct batch *entries = batch_for(a->x, n_parts);
    struct buf key = {0};
    for (uint32_t k = 0; k < n_parts; k++)
        ids[k] = a->target->ids[table->parts[k]->column];
    int rc = lock_entries(a, a->arbiter, a->arbiter_keys, KV_LOCK_KEY_SHARE, ids, entries, err);
    a->table_keys = arena_array(a->arena, struct bytes_view, a->n_existing);
    for (uint32_t i = 0; !rc && i < a->n_existing; i++) {
        buf_reset(&key);
        for (uint32_t k = 0; !rc && k < n_parts; k++) {
            struct datum value = vec_datum(&entries->cols[k], i);
            rc = key_put(&key, table->parts[k], &value, err);
        }
        a->table_keys[i] = view_copy(a->arena, key.data, (uint32_t)key.len);
    }
    buf_done(&key);
    batch_destroy(entries);
    return rc;
}

static int lock_existing(struct attempt *a, struct err *err)
{
    struct target *t = a->target;
    if (!t->ids)
        t->ids = target_ids(t);
    a->table_keys = a->arbiter_keys;
    a->result->old = batch_for(a->x, t->n_row);
    int rc = a->arbiter ? follow_arbiter(a, err) : 0;
    if (!rc)
        rc = claim_rows(a, a->table_keys, a->n_existing, false, err);
    if (!rc)
        rc = lock_entries(a, 0, a->table_keys, a->upsert->lock, t->ids, a->result->old, err);
    /* The row may have changed its table key between the two lock requests. */
    if (!rc && a->arbiter)
        rc = expect_keys(a, a->arbiter, a->result->old, a->arbiter_keys, err);
    return rc;
}

/* ---- updating ---- */

/* Returns a batch with each existing row beside its proposed row. It borrows their values. */
static struct batch *pair_rows(struct attempt *a)
{
    uint32_t width = a->target->n_row;
    struct batch *pairs = batch_for(a->x, 2 * width);
    pairs->n_rows = a->n_existing;
    for (uint32_t c = 0; c < width; c++) {
        struct vec proposed = a->result->proposed->cols[c];
        vec_flatten(&proposed, NULL, 0, pairs->arena);
        pairs->cols[c] = a->result->old->cols[c];
        vec_gather(&pairs->cols[width + c], &proposed, a->positions, a->n_existing, false,
                   pairs->arena);
    }
    return pairs;
}

static void select_rows(struct attempt *a, struct batch **rows, const uint16_t *sel, uint32_t count)
{
    struct batch *all = *rows, selected = batch_view(all, sel, count);
    *rows = count ? batch_slice(a->x, &selected, 0, count) : NULL;
    batch_destroy(all);
}

/* Drops all existing rows but the selected ones. They stay locked. */
static void select_existing(struct attempt *a, const uint16_t *sel, uint32_t count)
{
    a->n_existing = count;
    for (uint32_t i = 0; i < count; i++) {
        a->positions[i] = a->positions[sel[i]];
        a->table_keys[i] = a->table_keys[sel[i]];
    }
    select_rows(a, &a->result->old, sel, count);
    if (a->result->new_rows)
        select_rows(a, &a->result->new_rows, sel, count);
}

/* Drops the existing rows that fail the WHERE clause. */
static int filter_existing(struct attempt *a, struct err *err)
{
    struct batch *pairs = pair_rows(a);
    uint32_t n_seen;
    int rc = program_filter(a->x, a->upsert->where, pairs, BATCH_ROWS, &n_seen, err);
    if (!rc)
        select_existing(a, pairs->sel, pairs->n_sel);
    batch_destroy(pairs);
    return rc;
}

/* Fires the BEFORE UPDATE triggers, and drops the rows that they skip. A trigger can raise any
 * error, so every error is left to the rows' own order. A cancellation is then noticed again. */
static int fire_triggers(struct attempt *a, struct err *err)
{
    struct upsert_result *result = a->result;
    bool *live = memset(arena_alloc(a->arena, a->n_existing), true, a->n_existing);
    uint16_t *sel = arena_array(a->arena, uint16_t, a->n_existing);
    uint32_t count = 0;
    if (triggers_before(a->target, result->old, NULL, result->new_rows, live, err))
        return task_check(a->x->env.task, err) ? (int)err->code : NEEDS_ORDER;
    for (uint32_t i = 0; i < a->n_existing; i++)
        if (live[i])
            sel[count++] = (uint16_t)i;
    if (count < a->n_existing)
        select_existing(a, sel, count);
    return 0;
}

static int compute_updates(struct attempt *a, struct err *err)
{
    struct batch *pairs = pair_rows(a);
    struct batch values = batch_view(a->result->old, NULL, 0);
    int rc = 0;
    for (uint32_t c = 0; !rc && c < a->upsert->plan->set.n && c < a->target->n_row; c++) {
        uint32_t n_ok;
        if (a->upsert->set[c].exec)
            rc = expr_eval(a->x->env.task, a->upsert->set[c].exec, pairs, a->n_existing,
                           &values.cols[c], pairs->arena, &n_ok, err);
    }
    if (!rc)
        a->result->new_rows = batch_slice(a->x, &values, 0, a->n_existing);
    batch_destroy(pairs);
    if (!rc && triggers_precede_changes(a->target))
        rc = fire_triggers(a, err);
    return rc || !a->n_existing ? rc : target_complete_upsert(a->target, a->result->new_rows, err);
}

/* An update that changes a unique key could change the outcome for another row of the batch. */
static int expect_same_unique_keys(struct attempt *a, struct err *err)
{
    struct target *t = a->target;
    struct bytes_view *keys = arena_array(a->arena, struct bytes_view, a->n_existing);
    bool may_change = a->upsert->lock == KV_LOCK_UPDATE || triggers_precede_changes(t);
    int rc = 0;
    for (uint32_t index = 0; !rc && index < t->n_indexes; index++) {
        const struct plan_target_index *plan = t->indexes[index].plan;
        if (!plan->unique || (!may_change && !plan->inputs.n))
            continue;
        rc = target_keys(t, index, a->result->old, NULL, keys, a->arena, err);
        if (!rc)
            rc = expect_keys(a, index, a->result->new_rows, keys, err);
    }
    return rc;
}

/* ---- the attempt ---- */

static int write_batch(struct attempt *a, struct err *err)
{
    struct upsert_result *result = a->result;
    struct bytes_view *inserted =
        arena_array(a->arena, struct bytes_view, result->proposed->n_rows);
    uint32_t n_inserted = 0;
    int rc = target_propose(a->target, result->proposed, err);
    if (!rc)
        rc = insert_into_arbiter(a, err);
    if (!rc && a->n_existing)
        rc = lock_existing(a, err);
    if (!rc && a->n_existing && a->upsert->where->exec)
        rc = filter_existing(a, err);
    if (!rc && a->n_existing)
        rc = compute_updates(a, err);
    if (!rc && a->n_existing)
        rc = expect_same_unique_keys(a, err);
    if (!rc)
        rc = finish_inserts(a, inserted, &n_inserted, err);
    if (!rc && a->n_existing)
        rc = target_replace(a->target, result->old, result->new_rows, err);
    if (rc)
        return rc;
    if (a->n_existing)
        target_watch(a->target);
    for (uint32_t i = 0; i < a->n_existing; i++)
        a->actions[a->positions[i]] = UPSERT_UPDATED;
    if (claim_rows(a, inserted, n_inserted, true, err) ||
        claim_rows(a, a->table_keys, a->n_existing, true, err))
        return err->code;
    result->actions = a->actions;
    return 0;
}

/* Returns whether the values of a row caused the error. An earlier row may then have another. */
static bool is_row_error(enum err_code code)
{
    static const char classes[][3] = {"22", "23", "42", "44", "54"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(code), classes[i], 2) == 0)
            return true;
    return false;
}

int upsert_batch_write(const struct upsert *upsert, const struct batch *in,
                       struct upsert_result *out, struct err *err)
{
    struct exec *x = upsert->target->x;
    *out = (struct upsert_result){.proposed = target_full_rows(upsert->target, in)};
    struct arena *arena = out->proposed->arena;
    uint32_t count = out->proposed->n_rows;
    struct attempt attempt = {.upsert = upsert,
                              .target = upsert->target,
                              .x = x,
                              .result = out,
                              .arena = arena,
                              .arbiter = find_arbiter(upsert),
                              .is_new = arena_array(arena, bool, count),
                              .actions = arena_array(arena, uint8_t, count),
                              .positions = arena_array(arena, uint32_t, count),
                              .arbiter_keys = arena_array(arena, struct bytes_view, count)};
    uint32_t savepoint = kv_savepoint(x->env.txn);
    int rc = write_batch(&attempt, err);
    if (!rc || (rc != NEEDS_ORDER && !is_row_error(err->code)))
        return rc;
    err_clear(err);
    if (kv_rollback_to(x->env.task, x->env.txn, savepoint, err))
        return err->code;
    kv_unlock_since(x->env.task, x->env.txn, savepoint);
    return 0;
}

void upsert_result_done(struct upsert_result *result)
{
    batch_destroy(result->new_rows);
    batch_destroy(result->old);
    batch_destroy(result->proposed);
}
