/* insert.c: INSERT with uniqueness, ON CONFLICT and foreign keys. */
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/batch_queue.h"
#include "executor/exec_snapshot.h"
#include "executor/op/short_batch.h"
#include "executor/op/upsert_batch.h"
#include "executor/write/after_queue.h"
#include "executor/write/capture.h"
#include "executor/write/duplicate.h"
#include "executor/write/exclusion.h"
#include "executor/write/index_ops.h"
#include "executor/write/key_set.h"
#include "executor/write/trigger.h"
#include "executor/write/update_lock.h"
#include "executor/write/write_all.h"
#include "executor/write/writers.h"
#include "storage/kv_bulk.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_write_many.h"
#include "types/type/type.h"

struct insert_op {
    struct op op;
    const struct plan_insert *plan;
    struct target target;
    bool is_checked_early; /* Whether capture_check_exclusions follows each batch. */
    struct program *set;
    struct program where;
    struct batch_queue out; /* RETURNING: rows as stored */
    bool done, returns, bulk;
    /* True once a batch of DO UPDATE had to be rolled back. The rest is written row by row. */
    bool needs_order;
    uint8_t lock; /* enum kv_lock_mode of the rows it finds in the way */
    /* Indexes as they are written: arbiters first, for a row that conflicts there is not inserted,
     * whatever its other keys. */
    uint32_t *order;
};

static bool is_arbiter(const struct insert_op *ins, uint32_t index)
{
    const struct plan *bytes = &ins->op.x->plan->plan;
    if (ins->plan->on_conflict == PLAN_CONFLICT_ERROR)
        return false;
    if (ins->plan->arbiters.n == 0)
        return true;
    for (uint32_t i = 0; i < ins->plan->arbiters.n; i++)
        if (plan_list_get(bytes, ins->plan->arbiters, i) == index)
            return true;
    return false;
}

static void order_indexes(struct insert_op *ins)
{
    uint32_t n = 0;
    ins->order = op_alloc(ins->op.x, sizeof *ins->order * (ins->target.n_indexes + 1));
    for (int others = 0; others < 2; others++)
        for (uint32_t i = 0; i < ins->target.n_indexes; i++)
            if (is_arbiter(ins, i) == !others)
                ins->order[n++] = i;
}

/* As an arbiter it is asked first, and rows come one by one; else when the statement ends. */
static int write_excluding(struct insert_op *ins, uint32_t index, struct batch *rows,
                           const bool *live, uint8_t *results, struct err *err)
{
    struct target *t = &ins->target;
    bool conflicts = false;
    int rc = !is_arbiter(ins, index) ? target_note_rows(t, index, rows, live, err)
             : live[0]               ? exclusion_probe(t, index, rows, &conflicts, err)
                                     : 0;
    results[0] = KV_ROW_EXISTS;
    if (rc || conflicts)
        return rc;
    return target_write(t, index, KV_PUT, rows, live, results, ins->bulk, NULL, rows->arena, err);
}

static bool has_excluding_arbiter(const struct insert_op *ins)
{
    for (uint32_t i = 0; i < ins->target.n_indexes; i++)
        if (ins->target.indexes[i].exclusion && is_arbiter(ins, i))
            return true;
    return false;
}

/* Fails if a row that the arbiter `index` has kept out conflicts only in the primary key. */
static int check_null_keys(struct insert_op *ins, uint32_t index, struct batch *rows,
                           const uint8_t *results, struct err *err)
{
    struct target *t = &ins->target;
    uint32_t row;
    /* If another arbiter treats nulls as equal, the same two rows conflict there. */
    for (uint32_t i = 0; i < t->n_indexes; i++)
        if (t->indexes[i].plan->nulls_not_distinct && is_arbiter(ins, i))
            return 0;
    if (upsert_find_null_key(t, index, rows, results, &row, err))
        return err->code;
    return row < rows->n_rows ? target_duplicate(t, 0, rows, row, err) : 0;
}

/* Writes the live rows to the indexes from ins->order[*at] on in which they cannot conflict, and
 * advances *at past these. */
static int write_plain_entries(struct insert_op *ins, struct batch *rows, const bool *live,
                               uint32_t *at, struct err *err)
{
    struct target *t = &ins->target;
    struct index_write *puts = arena_array(rows->arena, struct index_write, t->n_indexes - *at);
    uint32_t count = 0;
    for (; *at < t->n_indexes; ++*at) {
        uint32_t x = ins->order[*at];
        if (t->indexes[x].plan->unique || t->indexes[x].exclusion)
            break;
        puts[count++] = (struct index_write){.index = x, .op = KV_PUT, .rows = rows, .pick = live};
    }
    return target_write_all(t, puts, count, rows->arena, err);
}

/* Writes rows one index after another; on a conflict in an arbiter the row is taken out again, and
 * conflict_at says where in ins->order that was. */
static int write_rows(struct insert_op *ins, struct batch *rows, bool *live, uint32_t *conflict_at,
                      struct err *err)
{
    struct target *t = &ins->target;
    uint32_t n = rows->n_rows;
    if (ins->plan->on_conflict == PLAN_CONFLICT_ERROR && !ins->bulk && !target_has_exclusion(t))
        return target_insert(t, &ins->op, rows, err);
    uint8_t *results = arena_array(rows->arena, uint8_t, n + 1);
    for (uint32_t at = 0; at < t->n_indexes; at++) {
        if (at && !ins->bulk && write_plain_entries(ins, rows, live, &at, err))
            return err->code;
        if (at == t->n_indexes)
            break;
        uint32_t x = ins->order[at];
        bool unique = t->indexes[x].plan->unique;
        int rc = t->indexes[x].exclusion
                     ? write_excluding(ins, x, rows, live, results, err)
                     : target_write(t, x, unique ? KV_INSERT : KV_PUT, rows, live, results,
                                    ins->bulk, NULL, rows->arena, err);
        if (!rc && is_arbiter(ins, x) && !is_arbiter(ins, 0))
            rc = check_null_keys(ins, x, rows, results, err);
        if (!rc && !is_arbiter(ins, x) && !ins->bulk)
            rc = duplicate_retry(t, x, rows, n, results, err);
        if (rc)
            return rc;
        bool *undo = arena_array(rows->arena, bool, n + 1), any = false;
        for (uint32_t i = 0; i < n; i++) {
            if (!live[i] || results[i] != KV_ROW_EXISTS)
                continue;
            if (!is_arbiter(ins, x))
                return target_duplicate(t, x, rows, i, err);
            live[i] = false;
            undo[i] = any = true;
            conflict_at[i] = at;
        }
        for (uint32_t back = 0; any && back < at; back++) {
            rc = target_write(t, ins->order[back], KV_UNDO, rows, undo, results, false, NULL,
                              rows->arena, err);
            if (rc)
                return rc;
        }
    }
    return 0;
}

static struct batch *take_row(struct insert_op *ins, struct batch *rows, uint32_t row)
{
    struct batch view = *rows;
    uint16_t sel = (uint16_t)row;
    view.sel = &sel;
    view.n_sel = 1;
    return batch_slice(ins->op.x, &view, 0, 1);
}

/* Was a row kept out by one that was taken out again afterwards? */
static int is_order_lost(struct insert_op *ins, struct batch *rows, const bool *live,
                         const uint32_t *conflict_at, bool *lost, struct err *err)
{
    struct target *t = &ins->target;
    uint32_t n = rows->n_rows;
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, n + 1);
    *lost = false;
    for (uint32_t at = 0; at + 1 < t->n_indexes && !*lost; at++) {
        uint32_t here = 0, later = 0;
        for (uint32_t i = 0; i < n; i++) {
            here += !live[i] && conflict_at[i] == at;
            later += !live[i] && conflict_at[i] > at;
        }
        if (!here || !later)
            continue;
        int rc = target_keys(t, ins->order[at], rows, NULL, keys, rows->arena, err);
        if (rc)
            return rc;
        for (uint32_t i = 0; i < n && !*lost; i++)
            for (uint32_t k = 0; !live[i] && conflict_at[i] == at && k < i && !*lost; k++)
                *lost = !live[k] && conflict_at[k] > at && keys[i].len == keys[k].len &&
                        !memcmp(view_data(&keys[i]), view_data(&keys[k]), keys[i].len);
    }
    return 0;
}

/* As if the rows came one after another, which is how they are written where it matters. */
static int write_in_order(struct insert_op *ins, struct batch *rows, bool *live,
                          uint32_t *conflict_at, struct err *err)
{
    struct target *t = &ins->target;
    uint32_t n = rows->n_rows;
    bool lost;
    int rc = write_rows(ins, rows, live, conflict_at, err);
    if (!rc)
        rc = is_order_lost(ins, rows, live, conflict_at, &lost, err);
    if (rc || !lost)
        return rc;
    uint8_t *results = arena_array(rows->arena, uint8_t, n + 1);
    for (uint32_t x = 0; x < t->n_indexes && !rc; x++)
        rc = target_write(t, x, KV_UNDO, rows, live, results, false, NULL, rows->arena, err);
    for (uint32_t i = 0; i < n && !rc; i++) {
        struct batch *one = take_row(ins, rows, i);
        live[i] = true;
        rc = write_rows(ins, one, &live[i], &conflict_at[i], err);
        batch_destroy(one);
    }
    return rc;
}

/* ---- waiting in the order of the rows ---- */

static bool may_have_open_conflicts(const struct insert_op *ins)
{
    if (ins->plan->on_conflict != PLAN_CONFLICT_NOTHING)
        return false;
    for (uint32_t i = 1; i < ins->target.n_indexes; i++)
        if (is_arbiter(ins, i) && duplicate_may_be_open(&ins->target, i))
            return true;
    return false;
}

static int find_open_conflict(struct insert_op *ins, struct batch *rows, const bool *live,
                              const uint32_t *conflict_at, struct duplicate *out, struct err *err)
{
    bool *pick = arena_array(rows->arena, bool, rows->n_rows);
    *out = (struct duplicate){0};
    for (uint32_t at = 0; at < ins->target.n_indexes && !out->is_open; at++) {
        for (uint32_t i = 0; i < rows->n_rows; i++)
            pick[i] = !live[i] && conflict_at[i] == at;
        if (duplicate_find_open(&ins->target, ins->order[at], rows, pick, out, err))
            return err->code;
    }
    return 0;
}

/* Returns whether a batch takes its unique keys in another order than that of its rows, because it
 * goes index by index and group by group. An index that reads itself, such as a vector index, has
 * waits of its own that must not be interrupted. */
static bool locks_out_of_order(const struct insert_op *ins)
{
    const struct target *t = &ins->target;
    uint32_t tablet_count = 0;
    for (uint32_t i = t->plan->hidden_rowid; i < t->n_indexes; i++) {
        if (t->indexes[i].ops->reads_index)
            return false;
        if (t->indexes[i].plan->unique)
            tablet_count += kv_is_divided(t->x->env.kv, t->indexes[i].schema) ? 2 : 1;
    }
    return tablet_count > 1 && !ins->bulk;
}

/* Returns whether such an index keeps a batch from waiting in the order of its rows. */
static bool has_reading_index(const struct target *t)
{
    for (uint32_t i = 0; i < t->n_indexes; i++)
        if (t->indexes[i].ops->reads_index)
            return true;
    return false;
}

/* Acts as write_in_order, but sets *is_blocked instead of waiting for a running transaction. The
 * caller must then roll the batch back. */
static int write_tentatively(struct insert_op *ins, struct batch *rows, bool *live,
                             uint32_t *conflict_at, bool *is_blocked, struct err *err)
{
    struct kv_txn *txn = ins->op.x->env.txn;
    uint64_t timeout_ns = kv_exchange_lock_timeout(txn, KV_NO_WAIT_NS);
    ins->target.is_tentative = true;
    int rc = write_in_order(ins, rows, live, conflict_at, err);
    ins->target.is_tentative = false;
    kv_exchange_lock_timeout(txn, timeout_ns);

    *is_blocked = rc == ERR_LOCK_NOT_AVAILABLE;
    if (*is_blocked)
        err_clear(err);
    return *is_blocked ? 0 : rc;
}

static int write_or_wait(struct insert_op *ins, struct batch *rows, bool *live,
                         uint32_t *conflict_at, struct err *err);

static int write_halves(struct insert_op *ins, struct batch *rows, bool *live,
                        uint32_t *conflict_at, struct err *err)
{
    struct target *t = &ins->target;
    uint32_t n = rows->n_rows;
    bool gathers = t->gathers;
    int rc = 0;

    t->gathers = false; /* The first attempt may have gathered the same entries. */
    for (uint32_t first = 0, end = n / 2; !rc && first < n; first = end, end = n) {
        struct batch *half = batch_slice(ins->op.x, rows, first, end - first);
        t->failed_row = n;
        rc = write_or_wait(ins, half, live + first, conflict_at + first, err);
        t->failed_row = t->failed_row < half->n_rows ? first + t->failed_row : n;
        batch_destroy(half);
    }
    t->gathers = gathers;
    return rc;
}

/* Acts as write_in_order, and also waits for open conflicts (duplicate.h). Clients that sort their
 * keys rely on holding no later row during a wait, so a batch that would have to wait out of order
 * is rolled back and written in two halves (transactions.md, W8). */
static int write_or_wait(struct insert_op *ins, struct batch *rows, bool *live,
                         uint32_t *conflict_at, struct err *err)
{
    struct exec *x = ins->op.x;
    uint32_t n = rows->n_rows;
    bool is_tentative = n > 1 && locks_out_of_order(ins);
    bool may_be_open = may_have_open_conflicts(ins);
    if (!is_tentative && !may_be_open)
        return write_in_order(ins, rows, live, conflict_at, err);
    if (target_make_room(&ins->target, err))
        return err->code;

    struct duplicate duplicate = {0};
    bool is_blocked = false;
    uint32_t savepoint = n > 1 ? kv_savepoint(x->env.txn) : 0;
    int rc = is_tentative ? write_tentatively(ins, rows, live, conflict_at, &is_blocked, err)
                          : write_in_order(ins, rows, live, conflict_at, err);
    if (!rc && !is_blocked && may_be_open)
        rc = find_open_conflict(ins, rows, live, conflict_at, &duplicate, err);
    if (rc || (!is_blocked && !duplicate.is_open))
        return rc;

    memset(live, true, n);
    if (n == 1) {
        rc = duplicate_wait(&ins->target, &duplicate, err);
        return rc ? rc : write_rows(ins, rows, live, conflict_at, err);
    }
    if (kv_rollback_to(x->env.task, x->env.txn, savepoint, err))
        return err->code;
    kv_unlock_since(x->env.task, x->env.txn, savepoint);
    return write_halves(ins, rows, live, conflict_at, err);
}

/* ---- DO UPDATE ---- */

static void limit_announcements(struct insert_op *ins)
{
    if (ins->where.exec) /* A row that fails the condition stays locked and unchanged. */
        kv_forgo_announcements(ins->op.x->env.txn);
    else
        target_limit_announcements(&ins->target, ins->set, ins->plan->set.n);
}

/* The row that is in the way: found through the conflicting index, read by the table's key, locked
 * at its newest version. */
static int fetch_existing(struct insert_op *ins, struct batch *rows, uint32_t row,
                          uint32_t conflict_at, struct batch **out, struct bytes_view *key,
                          struct err *err);

/* Fills the columns of plan_insert.returns_old. */
static void put_old_rows(const struct batch *rows, const struct batch *old, uint32_t width,
                         struct vec *out)
{
    struct datum exists = {.kind = PHYS_BOOL, .dec_scale = -1, .null = !old, .u.b = true};
    for (uint32_t c = 0; c < width; c++) {
        struct datum null = datum_null((enum phys_kind)rows->cols[c].kind);
        null.dec_scale = rows->cols[c].dec_scale;
        if (old)
            out[c] = old->cols[c];
        else
            vec_const(&out[c], &null, rows->n_rows, rows->arena);
    }
    vec_const(&out[width], &exists, rows->n_rows, rows->arena);
}

/* Queues rows for RETURNING. `old` has the rows that they replace, or is NULL. The column xmax, if
 * it is asked for, says whether there were any. */
static int return_rows(struct insert_op *ins, const struct batch *rows, const struct batch *old,
                       struct err *err)
{
    uint32_t n = ins->target.n_row, width = ins->target.plan->width;
    if (!ins->returns)
        return 0;
    if (ins->op.plan->n_cols <= n)
        return batch_queue_push(ins->op.x, &ins->out, rows, "INSERT", err);
    struct batch with = *rows;
    struct datum xmax = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = old != NULL};
    with.n_cols = ins->op.plan->n_cols;
    with.cols = arena_array(rows->arena, struct vec, with.n_cols);
    memcpy(with.cols, rows->cols, n * sizeof *with.cols);
    vec_const(&with.cols[n], &xmax, rows->n_rows, rows->arena);
    if (ins->plan->returns_old)
        put_old_rows(rows, old, width, &with.cols[with.n_cols - width - 1]);
    return batch_queue_push(ins->op.x, &ins->out, &with, "INSERT", err);
}

/* Records that the statement has written these rows. */
static int touch_keys(struct insert_op *ins, const struct bytes_view *keys, uint32_t count,
                      struct arena *arena, struct err *err)
{
    struct vec vector = key_set_vector(keys, count);
    bool *live = memset(arena_alloc(arena, count + 1), true, count);
    return writers_claim(ins->op.x, ins->target.plan->table_oid, &vector, count, live, true, err);
}

/* Fails if the statement has written the row already. */
static int check_first_update(struct insert_op *ins, const struct bytes_view *key, struct err *err)
{
    struct vec vector = key_set_vector(key, 1);
    bool is_first = true;
    if (writers_claim(ins->op.x, ins->target.plan->table_oid, &vector, 1, &is_first, false, err))
        return err->code;
    if (is_first)
        return 0;

    err_set(err, ERR_CARDINALITY_VIOLATION,
            "ON CONFLICT DO UPDATE command cannot affect row a second time");
    return err_hint(err, "Ensure that no rows proposed for insertion within the same command "
                         "have duplicate constrained values.");
}

/* Rows that were inserted or updated here may not be updated again by the same statement. */
static int touch_rows(struct insert_op *ins, const struct batch *written, struct err *err)
{
    struct batch *rows = batch_slice(ins->op.x, written, 0, batch_count(written));
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(&ins->target, 0, rows, NULL, keys, rows->arena, err);
    if (rc == 0)
        rc = touch_keys(ins, keys, rows->n_rows, rows->arena, err);
    batch_destroy(rows);
    return rc;
}

static int replace_existing(struct insert_op *ins, struct batch *old, const struct bytes_view *key,
                            struct batch *new_row, struct err *err)
{
    struct target *t = &ins->target;
    bool live = true;
    int rc = t->triggers ? triggers_before(t, old, key, new_row, &live, err) : 0;
    if (rc || !live)
        return rc;
    rc = touch_keys(ins, key, 1, old->arena, err);
    if (rc == 0)
        rc = target_complete_upsert(t, new_row, err);
    if (rc == 0)
        rc = target_check_untouched(t, old, key, "updated", err);
    if (rc == 0)
        rc = target_replace(t, old, new_row, err);
    if (rc == 0)
        rc = capture_rows(t, old, new_row, err);
    if (rc == 0)
        rc = capture_check_exclusions(t, err);
    if (rc == 0 && (ins->lock == KV_LOCK_UPDATE || t->triggers)) /* It may have a new key. */
        rc = touch_rows(ins, new_row, err);
    if (rc == 0)
        rc = after_queue_add_rows(t, old, new_row, err);
    if (rc == 0)
        rc = return_rows(ins, new_row, old, err);
    if (rc == 0 && ins->plan->role.counts)
        ins->op.x->affected++;
    ins->op.actual.updated += rc == 0;
    return rc;
}

/* *gone: the row that was in the way is not any more. */
static int update_existing(struct insert_op *ins, struct batch *rows, uint32_t row,
                           uint32_t conflict_at, bool *gone, struct err *err)
{
    struct target *t = &ins->target;
    struct exec *x = ins->op.x;
    struct batch *old;
    struct bytes_view key;
    limit_announcements(ins);
    int rc = fetch_existing(ins, rows, row, conflict_at, &old, &key, err);
    *gone = !rc && !old;
    if (rc || !old)
        return rc;
    if (check_first_update(ins, &key, err)) {
        batch_destroy(old);
        return err->code;
    }
    target_watch(t);
    /* Old row beside the proposed one. */
    struct batch *both = batch_for(x, t->n_row * 2);
    both->n_rows = 1;
    for (uint32_t c = 0; c < t->n_row; c++) {
        struct datum a = vec_datum(&old->cols[c], 0), b = vec_datum(&rows->cols[c], row);
        vec_const(&both->cols[c], &a, 1, both->arena);
        vec_const(&both->cols[t->n_row + c], &b, 1, both->arena);
        vec_flatten(&both->cols[c], NULL, 1, both->arena);
        vec_flatten(&both->cols[t->n_row + c], NULL, 1, both->arena);
    }
    uint32_t seen = 1;
    if (ins->where.exec)
        rc = program_filter(x, &ins->where, both, 1, &seen, err);
    if (rc == 0 && batch_count(both)) {
        struct batch *new_row = batch_slice(x, old, 0, 1);
        for (uint32_t c = 0; rc == 0 && c < t->plan->n_row; c++) {
            uint32_t n_ok;
            if (c < ins->plan->set.n && ins->set[c].exec) {
                both->sel = NULL;
                rc = expr_eval(x->env.task, ins->set[c].exec, both, 1, &new_row->cols[c],
                               new_row->arena, &n_ok, err);
                if (rc == 0)
                    vec_flatten(&new_row->cols[c], NULL, 1, new_row->arena);
            }
        }
        if (rc == 0)
            rc = replace_existing(ins, old, &key, new_row, err);
        batch_destroy(new_row);
    }
    batch_destroy(both);
    batch_destroy(old);
    return rc;
}

static int fetch_existing(struct insert_op *ins, struct batch *rows, uint32_t row,
                          uint32_t conflict_at, struct batch **out, struct bytes_view *key,
                          struct err *err)
{
    struct target *t = &ins->target;
    uint32_t index = ins->order[conflict_at];
    struct batch *one = take_row(ins, rows, row), *found = NULL;
    *out = NULL;
    struct bytes_view k;
    int rc = target_keys(t, index, one, NULL, &k, one->arena, err);
    if (rc == 0)
        rc = target_fetch(t, index, &k, ins->lock, &found, key, err);
    batch_destroy(one);
    *out = found;
    return rc;
}

/* ---- pulling ---- */

/* DO NOTHING under REPEATABLE READ: 40001 when the snapshot does not show the row that is in the
 * way. That is what locking it would say; the lock is not kept. */
static int check_seen(struct insert_op *ins, struct batch *rows, const bool *live,
                      const uint32_t *conflict, struct err *err)
{
    struct exec *x = ins->op.x;
    int rc = 0;
    if (ins->plan->on_conflict != PLAN_CONFLICT_NOTHING || x->read.isolation == KV_READ_COMMITTED)
        return 0;
    for (uint32_t i = 0; i < rows->n_rows && !rc; i++) {
        struct batch *old = NULL;
        struct bytes_view key;
        if (live[i] || ins->target.indexes[ins->order[conflict[i]]].exclusion)
            continue;
        uint32_t since = kv_savepoint(x->env.txn);
        rc = fetch_existing(ins, rows, i, conflict[i], &old, &key, err);
        if (!rc)
            kv_unlock_since(x->env.task, x->env.txn, since);
        batch_destroy(old);
    }
    return rc;
}

/* An index that is not known to be current may have the key for another row, or for none. */
static int verify_conflicts(struct insert_op *ins, struct batch *rows, const bool *live,
                            const uint32_t *conflict, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; i < rows->n_rows && !rc; i++) {
        uint32_t index = ins->order[conflict[i]];
        const struct plan_target_index *plan = ins->target.indexes[index].plan;
        if (live[i] || !plan->partial || !plan->exprs.n || plan->exclusion)
            continue;

        struct batch *one = take_row(ins, rows, i);
        rc = target_verify_conflict(&ins->target, index, one, err);
        batch_destroy(one);
    }
    return rc;
}

/* written: those of the rows that met no conflict. */
static int check_written(struct insert_op *ins, struct batch *rows, const struct batch *written,
                         struct err *err)
{
    if (written->n_sel == rows->n_rows || !ins->target.plan->checks.n)
        return target_check_views(&ins->target, rows, err);
    struct batch *dense = batch_slice(ins->op.x, written, 0, written->n_sel);
    int rc = target_check_views(&ins->target, dense, err);
    batch_destroy(dense);
    return rc;
}

/* *again: nothing was done, the batch has to be taken once more. */
static int take_batch(struct insert_op *ins, struct batch *in, bool *again, struct err *err)
{
    struct exec *x = ins->op.x;
    struct target *t = &ins->target;
    struct batch *rows = target_full_rows(t, in);
    uint32_t n = rows->n_rows, kept = 0;
    bool *live = arena_array(rows->arena, bool, n + 1);
    uint32_t *conflict = arena_array(rows->arena, uint32_t, n + 1);
    memset(live, 1, n);
    t->failed_row = n;
    int rc = compute_check(0, err);
    if (rc == 0)
        rc = target_propose(t, rows, err);
    if (rc == 0)
        rc = write_or_wait(ins, rows, live, conflict, err);
    if (rc == 0)
        rc = check_seen(ins, rows, live, conflict, err);
    if (rc == 0 && ins->plan->on_conflict != PLAN_CONFLICT_ERROR)
        rc = verify_conflicts(ins, rows, live, conflict, err);
    uint16_t *sel = arena_array(rows->arena, uint16_t, n + 1);
    for (uint32_t i = 0; rc == 0 && i < n; i++)
        if (live[i])
            sel[kept++] = (uint16_t)i;
    if (rc == 0 && kept) {
        struct batch written = *rows;
        written.sel = sel;
        written.n_sel = kept;
        if (ins->plan->role.counts)
            x->affected += kept;
        ins->op.actual.inserted += kept;
        rc = capture_rows(t, NULL, &written, err);
        if (rc == 0)
            rc = check_written(ins, rows, &written, err);
        if (rc == 0 && ins->is_checked_early)
            rc = capture_check_exclusions(t, err);
        if (rc == 0 && (ins->plan->on_conflict == PLAN_CONFLICT_UPDATE ||
                        (ins->plan->role.shares && !writers_are_disjoint(x))))
            rc = touch_rows(ins, &written, err);
        if (rc == 0)
            rc = after_queue_add_rows(t, NULL, &written, err);
        if (rc == 0)
            rc = return_rows(ins, &written, NULL, err);
    }
    for (uint32_t i = 0; rc == 0 && i < n; i++)
        if (!live[i] && ins->plan->on_conflict == PLAN_CONFLICT_UPDATE)
            rc = update_existing(ins, rows, i, conflict[i], again, err);
    if (rc && x->env.failed_row && t->failed_row < n)
        *x->env.failed_row = batch_row(in, t->failed_row);
    batch_destroy(rows);
    return rc;
}

/* Repeats take_batch while the row in the way of DO UPDATE has gone before it was locked. */
static int take_until_written(struct insert_op *ins, struct batch *in, struct err *err)
{
    int rc = 0;
    for (bool again = batch_count(in) > 0; !rc && again;) {
        again = false;
        rc = task_check(ins->op.x->env.task, err);
        if (!rc)
            rc = take_batch(ins, in, &again, err);
    }
    return rc;
}

/* Queues the AFTER events and the RETURNING rows of a written batch in the order of its input. */
static int report_upserts(struct insert_op *ins, const struct upsert_result *written,
                          struct err *err)
{
    uint32_t n = written->proposed->n_rows, n_updated = 0;
    uint16_t *identity = arena_array(written->proposed->arena, uint16_t, n);
    for (uint32_t i = 0; i < n; i++)
        identity[i] = (uint16_t)i;
    for (uint32_t first = 0, end = 0; first < n; first = end) {
        while (end < n && written->actions[end] == written->actions[first])
            end++;
        if (written->actions[first] == UPSERT_NOTHING)
            continue;
        bool updated = written->actions[first] == UPSERT_UPDATED;
        struct batch run = updated ? *written->new_rows : *written->proposed;
        run.sel = identity + (updated ? n_updated : first);
        run.n_sel = end - first;
        n_updated += updated ? run.n_sel : 0;
        if (ins->plan->role.counts)
            ins->op.x->affected += run.n_sel;
        *(updated ? &ins->op.actual.updated : &ins->op.actual.inserted) += run.n_sel;
        struct batch old = updated ? *written->old : run;
        old.sel = run.sel;
        old.n_sel = run.n_sel;
        if (capture_rows(&ins->target, updated ? &old : NULL, &run, err) ||
            after_queue_add_rows(&ins->target, updated ? &old : NULL, &run, err) ||
            return_rows(ins, &run, updated ? &old : NULL, err))
            return err->code;
    }
    return 0;
}

/* Writes the rows of DO UPDATE together if possible, and otherwise one at a time. */
static int take_upserts(struct insert_op *ins, const struct upsert *upsert, struct batch *in,
                        struct err *err)
{
    struct upsert_result written;
    limit_announcements(ins);
    int rc = upsert_batch_write(upsert, in, &written, err);
    ins->needs_order = !written.actions;
    if (!rc && written.actions)
        rc = report_upserts(ins, &written, err);
    upsert_result_done(&written);
    for (uint32_t i = 0; !rc && ins->needs_order && i < batch_count(in); i++) {
        struct batch *row = batch_slice(ins->op.x, in, i, 1);
        rc = take_until_written(ins, row, err);
        batch_destroy(row);
    }
    return rc;
}

/* BEFORE ROW: *out gets the rows that the triggers make of `given`, each in its place. The caller
 * destroys it, also after an error. */
static int run_triggers(struct insert_op *ins, struct batch *given, struct batch **out,
                        struct err *err)
{
    struct exec *x = ins->op.x;
    struct batch *rows = *out = batch_slice(x, given, 0, batch_count(given));
    uint16_t *sel = arena_array(rows->arena, uint16_t, rows->n_rows + 1);
    bool *live = memset(arena_alloc(rows->arena, rows->n_rows), 1, rows->n_rows);
    int rc = triggers_before(&ins->target, NULL, NULL, rows, live, err);
    if (rc && x->env.failed_row)
        *x->env.failed_row = batch_row(given, ins->target.failed_row);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (live[i])
            sel[rows->n_sel++] = (uint16_t)i;
    rows->sel = sel;
    return rc;
}

/* Fires the triggers of each row only after the earlier rows have been written. */
static int take_in_order(struct insert_op *ins, struct batch *in, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < batch_count(in); i++) {
        struct batch *given = batch_slice(ins->op.x, in, i, 1), *row = NULL;
        rc = run_triggers(ins, given, &row, err);
        if (!rc)
            rc = take_until_written(ins, row, err);
        batch_destroy(row);
        batch_destroy(given);
    }
    return rc;
}

/* Fires the BEFORE ROW triggers, and writes the rows. `upsert` is NULL unless they may be written
 * as one batch of DO UPDATE, whose triggers are pure. */
static int take_input(struct insert_op *ins, const struct upsert *upsert, struct batch *in,
                      struct err *err)
{
    struct batch *changed = NULL;
    int rc = ins->target.triggers ? run_triggers(ins, in, &changed, err) : 0;
    struct batch *rows = changed ? changed : in;
    if (!rc) {
        rc = upsert && batch_count(rows) > 1 ? take_upserts(ins, upsert, rows, err)
                                             : take_until_written(ins, rows, err);
    } else if (upsert && ins->target.failed_row && !task_check(ins->op.x->env.task, err)) {
        err_clear(err); /* An earlier row may have another error. */
        rc = take_in_order(ins, in, err);
    }
    batch_destroy(changed);
    return rc;
}

/* Bulk rows wait for the log at once, others at the commit: a loop of small statements over a new
 * table would wait in each. */
static bool is_worth_bulk(const struct insert_op *ins, const struct batch *first)
{
    return ins->op.x->env.source || batch_count(first) >= OPTIMIZATION(bulk_insert_rows) ||
           ins->op.child[0]->plan->rows_est >= OPTIMIZATION(bulk_insert_rows);
}

/* Returns whether a bulk load should wait for more rows than those of `in`, because each of its
 * writes waits for the log. COPY reports errors by their position in a batch, and long rows are not
 * worth copying. */
static bool should_extend(const struct insert_op *ins, const struct batch *in)
{
    enum { BATCH_BYTES_MAX = 128 << 10 };
    const struct op *child = ins->op.child[0];
    return ins->bulk && !ins->op.x->env.source && !ins->plan->role.shares &&
           (child->actual.batches > 1 || child->plan->rows_est > batch_count(in)) &&
           in->arena->total_bytes < BATCH_BYTES_MAX;
}

/* Until all is written, or by row: until there is one to return. */
static int run_insert(struct insert_op *ins, struct err *err)
{
    struct exec *x = ins->op.x;
    ins->bulk = ins->plan->on_conflict == PLAN_CONFLICT_ERROR &&
                kv_bulk_may_load(x->env.txn, ins->target.indexes[0].schema, &x->read);
    bool looks = false; /* a trigger may look for the rows before its own */
    if (ins->target.triggers && triggers_begin(&ins->target, &looks, err))
        return err->code;
    ins->is_checked_early = capture_orders_exclusions(&ins->target) &&
                            (looks || x->sees_writes || ins->plan->role.shares ||
                             ins->plan->on_conflict == PLAN_CONFLICT_UPDATE);
    ins->bulk &= !ins->target.triggers && !x->sees_writes && !ins->is_checked_early;
    looks |= x->sees_writes || has_excluding_arbiter(ins);
    /* A COPY may go on in another execution, with other indexes. */
    ins->target.gathers = !looks && !ins->op.by_row && !ins->plan->role.shares && !x->env.source &&
                          ins->plan->on_conflict == PLAN_CONFLICT_ERROR;
    struct upsert upsert = {ins->plan, &ins->target, ins->set, &ins->where, ins->lock};
    bool may_batch = !looks && upsert_may_batch(&upsert);
    if (may_batch && ins->target.triggers && triggers_check_purity(&ins->target, &may_batch, err))
        return err->code;
    while (!ins->op.by_row || batch_queue_is_empty(&ins->out)) {
        struct batch *in;
        /* DO UPDATE must see each of its own rows, unless upsert_batch.h can write them. */
        bool updates = ins->plan->on_conflict == PLAN_CONFLICT_UPDATE;
        bool single = looks || ins->op.by_row || (updates && (!may_batch || ins->needs_order));
        uint32_t want = single ? 1 : BATCH_ROWS;
        int rc = op_next(ins->op.child[0], want, &in, err);
        if (rc)
            return rc;
        if (!in) {
            ins->done = true;
            break;
        }
        if (!single && should_extend(ins, in))
            in = short_batch_extend(ins->op.child[0], in);
        ins->bulk &= x->wrote || is_worth_bulk(ins, in);
        if (kv_is_divided(x->env.kv, ins->target.indexes[0].schema) ||
            has_reading_index(&ins->target))
            kv_yield_count_rows(x->env.txn, batch_count(in));
        rc = take_input(ins, updates && !single ? &upsert : NULL, in, err);
        batch_destroy(in);
        if (rc)
            return rc;
    }
    if (target_write_gathered(&ins->target, ins->bulk, err) ||
        (ins->done && exec_check_empty_insert(x, ins->target.indexes[0].schema, err)))
        return err->code;
    return ins->done ? writers_finish_target(&ins->target, ins->plan->role, err) : 0;
}

static int next_insert(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct insert_op *ins = (struct insert_op *)op;
    if (!ins->done && batch_queue_is_empty(&ins->out)) {
        int rc = run_insert(ins, err);
        if (rc)
            return rc;
    }
    return batch_queue_pop(op->x, &ins->out, out, err);
}

static void close_insert(struct op *op)
{
    struct insert_op *ins = (struct insert_op *)op;
    batch_queue_clear(&ins->out);
    target_drop_gathered(&ins->target);
    capture_close(&ins->target);
}

/* For a partition's next rows, of the same statement. */
static void rewind_insert(struct op *op)
{
    struct insert_op *ins = (struct insert_op *)op;
    batch_queue_clear(&ins->out);
    ins->done = false;
}

static const struct op_vtable insert_vtable = {next_insert, rewind_insert, close_insert};

/* Rows that point at an updated one need not wait while its keys stay. */
static bool sets_column(const struct insert_op *ins, uint32_t column)
{
    const struct target *t = &ins->target;
    const struct plan *bytes = &ins->op.x->plan->plan;
    for (uint32_t i = 0; i < t->plan->generated.n; i++)
        if (plan_at(bytes, plan_list_get(bytes, t->plan->generated, i), struct plan_generated)
                ->column == column)
            return true;
    return column >= ins->plan->set.n ? column >= t->n_row : ins->set[column].exec != NULL;
}

static uint8_t choose_lock(const struct insert_op *ins)
{
    const struct target *t = &ins->target;
    for (uint32_t c = 0; c < t->n_row; c++)
        if (sets_column(ins, c) && update_lock_is_key(t, c))
            return KV_LOCK_UPDATE;
    return KV_LOCK_NO_KEY_UPDATE;
}

/* exec_env.before */
static int take_over(struct insert_op *ins, struct exec *before, struct err *err)
{
    if (bug_if(before->root->vt != &insert_vtable || ins->returns, err))
        return err->code;
    struct insert_op *old = (struct insert_op *)before->root;
    exclusion_take_over(&ins->target, &old->target);
    return 0;
}

int op_plan_insert(struct exec *x, const struct plan_insert *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot write rows");
    writers_open(x);
    int rc = op_new(x, &plan->op, sizeof(struct insert_op), &insert_vtable, out, err);
    if (rc)
        return rc;
    struct insert_op *ins = (struct insert_op *)*out;
    ins->plan = plan;
    ins->op.pure = false;
    ins->returns = plan->role.returns;
    rc = target_open(x, plan->target, &ins->target, err);
    if (rc == 0)
        rc = capture_open(&ins->target, err);
    capture_note_assignments(&ins->target, plan->set);
    if (rc == 0)
        rc = triggers_open(&ins->target, err);
    ins->op.by_row = writers_interleave(&ins->target, plan->role);
    ins->target.check_rows = exclusion_end_statement;
    if (rc == 0)
        order_indexes(ins);
    ins->set = op_alloc(x, sizeof *ins->set * (plan->set.n + 1));
    for (uint32_t i = 0; rc == 0 && i < plan->set.n; i++)
        rc = program_open(x, plan_list_get(&x->plan->plan, plan->set, i), &ins->set[i], err);
    ins->lock = KV_LOCK_KEY_SHARE;
    if (rc == 0 && plan->on_conflict == PLAN_CONFLICT_UPDATE)
        ins->lock = choose_lock(ins);
    if (rc == 0 && x->env.before)
        rc = take_over(ins, x->env.before, err);
    return rc ? rc : program_open(x, plan->where, &ins->where, err);
}
