/* lock_rows.c: the LOCK_ROWS operator. It implements SELECT ... FOR UPDATE, and the step of MERGE
 * that chooses the action for each row. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/batch_store.h"
#include "executor/fragment.h"
#include "executor/op/row_ops.h"
#include "executor/op/scan.h"
#include "executor/op/sort.h"
#include "executor/spill.h"
#include "executor/write/key_set.h"
#include "executor/write/lock_order.h"
#include "executor/write/writers.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_write_many.h"

/* Sorted rows that are locked together, but are too many for lock_order.h to hold in memory. */
struct stored_rows {
    struct batch_store *store; /* It has the rows as they were read, or is NULL. */
    struct batch_reader reader;
    uint64_t next_row; /* The first row that has not been returned. */
    /* The rows outside this range are known to be locked and unchanged. */
    uint64_t unsure_start, unsure_end;
};

struct lock_op {
    struct op op;
    uint32_t n_rels;
    struct relock *rels;
    const struct plan_lock_rel **plans; /* The plan node of each element of `rels`. */
    bool is_sorted; /* The rows are sorted, and their locks may have to be waited for. */
    /* They also come from several tablets. A move can make this true while the statement runs. */
    bool keeps_order;
    struct lock_batch *locked; /* The batches that have yet to be returned. */
    struct stored_rows stored;
    struct relock_step *recheck;
    struct program choice; /* For MERGE, the program that chooses a row's action. */
    /* For MERGE, the keys of the target rows that already have an action. */
    struct key_set merged;
    struct batch *pending; /* For MERGE, a batch that the next call returns, or NULL. */
};

static void select_rows(struct batch *rows, const bool *picked)
{
    uint16_t *sel = arena_array(rows->arena, uint16_t, rows->n_rows + 1);
    rows->sel = sel;
    rows->n_sel = 0;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (picked[i])
            sel[rows->n_sel++] = (uint16_t)i;
}

static int lock_partition(struct lock_op *l, uint32_t r, struct batch *rows, bool *live,
                          bool *changed, struct err *err)
{
    const struct vec *oids = &rows->cols[l->plans[r]->oid];
    bool own[BATCH_ROWS] = {0}, kept[BATCH_ROWS];
    for (uint32_t i = 0; i < rows->n_rows; i++)
        own[i] = kept[i] = live[i] && !vec_is_null(oids, i) &&
                           ((const int64_t *)oids->data)[i] == l->plans[r]->partition;
    if (!memchr(own, true, rows->n_rows))
        return 0;
    kv_yield_count_rows(l->op.x->env.txn, rows->n_rows);
    int rc = relock_rows(&l->rels[r], rows, kept, changed, err);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        live[i] &= !own[i] || kept[i];
    return rc;
}

static int lock_rels(struct lock_op *l, struct batch *rows, bool *live, bool *changed,
                     struct err *err)
{
    int rc = 0;
    for (uint32_t r = 0; rc == 0 && r < l->n_rels; r++)
        rc = l->plans[r]->partition ? lock_partition(l, r, rows, live, changed, err)
                                    : relock_rows(&l->rels[r], rows, live, changed, err);
    return rc;
}

static int lock_batches(struct lock_op *l, struct err *err)
{
    struct lock_order *order =
        l->keeps_order ? lock_order_plan(l->rels, l->plans, l->n_rels, l->locked) : NULL;
    if (order)
        return lock_order_run(order, err);
    for (struct lock_batch *b = l->locked; b; b = b->next)
        if (lock_rels(l, b->rows, b->live, b->changed, err))
            return err->code;
    return 0;
}

static int lock_and_recheck(struct lock_op *l, struct err *err)
{
    int rc = lock_batches(l, err);
    for (struct lock_batch *b = l->locked; b && !rc; b = b->next)
        rc = relock_recheck(l->op.x, l->recheck, b->rows, b->live, b->changed, err);
    return rc;
}

static struct lock_batch *make_batch(struct exec *x, struct batch *take_in)
{
    struct batch *rows = batch_slice(x, take_in, 0, batch_count(take_in));
    batch_destroy(take_in);

    struct lock_batch *b = arena_new(rows->arena, struct lock_batch);
    b->rows = rows;
    b->live = memset(arena_alloc(rows->arena, rows->n_rows), true, rows->n_rows);
    b->changed = arena_array(rows->arena, bool, rows->n_rows);
    return b;
}

static void drop_first_batch(struct lock_op *l)
{
    struct batch *rows = l->locked->rows;
    l->locked = l->locked->next;
    batch_destroy(rows);
}

/* Returns the least number of rows that will still be read from `target` if `op` is asked for
 * `wanted` rows. UINT64_MAX stands for all rows. The result is 0 unless `target` is below `op`. */
static uint64_t count_wanted(const struct op *op, const struct op *target, uint64_t wanted,
                             uint32_t depth)
{
    enum { DEPTH_MAX = 32 };
    if (!op || depth == DEPTH_MAX)
        return 0;
    uint16_t kind = op->plan->kind;
    wanted = op->drained ? UINT64_MAX : wanted;
    if (op == target)
        return wanted;
    if (kind == PLAN_OP_LIMIT)
        wanted = op_limit_count_wanted(op, wanted);
    else if (kind != PLAN_OP_PROJECT && kind != PLAN_OP_FILTER && wanted != UINT64_MAX)
        wanted = 0;
    bool may_stop_early =
        kind == PLAN_OP_WITH && op->child[1] && op->x->plan->head->command == PLAN_SELECT;
    return count_wanted(op->child[0], target, may_stop_early ? 0 : wanted, depth + 1) +
           count_wanted(op->child[1], target, wanted, depth + 1);
}

static int64_t count_read_ahead(const struct lock_op *l, uint32_t rows_max)
{
    const struct exec *x = l->op.x;
    /* A function in the select list may change the next row, which must then be skipped. */
    if (x->sees_writes && l->n_rels && relock_skips_rewritten(l->rels))
        return 1;

    /* A short request means that its sender may stop, but a cursor stores its rows in steps. */
    if (!l->keeps_order || rows_max < (x->promised_rows ? 2 : BATCH_ROWS))
        return rows_max;
    uint64_t returned = x->root->actual.rows, wanted = UINT64_MAX;
    if (x->is_cursor)
        wanted = x->promised_rows > returned ? x->promised_rows - returned : 0;
    wanted = l->op.drained ? UINT64_MAX : count_wanted(x->root, &l->op, wanted, 0);
    if (wanted > INT64_MAX)
        return INT64_MAX;
    return wanted > rows_max ? (int64_t)wanted : rows_max;
}

/* Fills l->locked, and subtracts its rows from *wanted, which becomes 0 at the end of the input.
 * Sorted rows can avoid deadlocks only if they are locked together, so they are read ahead. */
static int read_batches(struct lock_op *l, int64_t *wanted, struct err *err)
{
    struct exec *x = l->op.x;
    struct lock_batch **last = &l->locked;
    int64_t room = OPTIMIZATION(sorted_lock_rows);
    do {
        struct batch *in;
        uint32_t rows_max = *wanted < BATCH_ROWS ? (uint32_t)*wanted : BATCH_ROWS;
        if (op_next(l->op.child[0], rows_max, &in, err))
            return err->code;
        *wanted = in ? *wanted - batch_count(in) : 0;
        if (!in)
            break;

        room -= batch_count(in);
        *last = make_batch(x, in);
        last = &(*last)->next;
        /* lock_order_run needs a second copy of the rows. */
    } while (l->keeps_order && *wanted > 0 && room > 0 &&
             !spill_wanted(x, 0, x->env.account ? x->env.account->used_bytes : 0));
    return 0;
}

/* Returns whether the rows of `op` come from a sort or an ordered scan. */
static bool is_sorted(const struct exec_plan *plan, const struct plan_op *op)
{
    while (op->kind != PLAN_OP_SORT && op->kind != PLAN_OP_MERGE_APPEND) {
        plan_off below = op->children[0];
        if (op->kind == PLAN_OP_EXCHANGE)
            below = fragment_of(plan, (const struct plan_exchange *)op)->root;
        else if (!op->n_children)
            return op->kind == PLAN_OP_SCAN && ((const struct plan_scan *)op)->ordered;
        op = plan_at(&plan->plan, below, struct plan_op);
    }
    return true;
}

/* ---- many sorted rows ---- */

/* Moves l->locked and up to `wanted` further rows into a new store. */
static int store_rows(struct lock_op *l, int64_t wanted, struct err *err)
{
    struct exec *x = l->op.x;
    l->stored.store = batch_store_create(x->env.account, x->env.spill);
    while (l->locked) {
        if (batch_store_add(x->env.task, l->stored.store, l->locked->rows, err))
            return err->code;
        drop_first_batch(l);
        if (mem_is_over(x->env.account))
            return exec_no_memory(x, "Locking rows", err);
        if (compute_check(BATCH_ROWS, err) ||
            (!l->locked && wanted > 0 && read_batches(l, &wanted, err)))
            return err->code;
    }
    return 0;
}

static void drop_stored(struct lock_op *l)
{
    batch_reader_done(&l->stored.reader);
    batch_store_destroy(l->op.x->env.task, l->stored.store);
    l->stored = (struct stored_rows){0};
}

/* Replaces l->locked with the stored batch that begins at `row`. */
static int load_batch(struct lock_op *l, uint64_t row, struct err *err)
{
    struct exec *x = l->op.x;
    struct batch *in;
    if (l->locked)
        drop_first_batch(l);
    if (compute_check(BATCH_ROWS, err) ||
        batch_store_read(x->env.task, l->stored.store, &l->stored.reader, row, BATCH_ROWS, &in,
                         err))
        return err->code;

    l->locked = make_batch(x, in);
    return 0;
}

/* Locks all stored rows. After a failure, *row is the start of the batch that has failed. */
static int lock_each_stored(struct lock_op *l, uint64_t *row, struct err *err)
{
    struct stored_rows *stored = &l->stored;
    stored->unsure_start = stored->unsure_end = 0;
    for (*row = 0; *row < batch_store_rows(stored->store);) {
        if (load_batch(l, *row, err) ||
            lock_rels(l, l->locked->rows, l->locked->live, l->locked->changed, err))
            return err->code;

        uint32_t count = l->locked->rows->n_rows;
        if (memchr(l->locked->live, false, count) || memchr(l->locked->changed, true, count)) {
            stored->unsure_start = stored->unsure_end ? stored->unsure_start : *row;
            stored->unsure_end = *row + count;
        }
        *row += count;
    }
    return 0;
}

/* Treats batches as lock_order.h treats runs. Only the first batch of an attempt may wait for long.
 * If another is blocked, all locks are released, and the next attempt starts with that batch. */
static int lock_stored(struct lock_op *l, struct err *err)
{
    const struct exec_env *env = &l->op.x->env;
    uint64_t row = 0;
    for (int64_t attempt = 0; attempt < OPTIMIZATION(sorted_lock_attempts); attempt++) {
        uint32_t savepoint = kv_savepoint(env->txn);
        if (load_batch(l, row, err) || lock_batches(l, err))
            return err->code;

        uint64_t timeout_ns = kv_exchange_lock_timeout(env->txn, LOCK_ORDER_WAIT_NS_MAX);
        int rc = lock_each_stored(l, &row, err);
        kv_exchange_lock_timeout(env->txn, timeout_ns);
        if (rc != ERR_LOCK_NOT_AVAILABLE)
            return rc;

        err_clear(err);
        if (kv_rollback_to(env->task, env->txn, savepoint, err))
            return err->code;
        kv_unlock_since(env->task, env->txn, savepoint);
    }

    l->stored.unsure_start = 0; /* Each batch is now locked when it is returned. */
    l->stored.unsure_end = UINT64_MAX;
    return 0;
}

/* Fills l->locked with the next stored batch. Locking a row again fetches its newest version. */
static int take_stored(struct lock_op *l, struct err *err)
{
    struct stored_rows *stored = &l->stored;
    uint64_t start = stored->next_row;
    if (load_batch(l, start, err))
        return err->code;

    stored->next_row += l->locked->rows->n_rows;
    bool is_unsure = start < stored->unsure_end && stored->next_row > stored->unsure_start;
    if (stored->next_row == batch_store_rows(stored->store))
        drop_stored(l);
    return is_unsure ? lock_and_recheck(l, err) : 0;
}

/* ---- MERGE ---- */

/* Chooses the MERGE action for each row for which asked[i] is set, and stores it in chosen[i]. Sets
 * live[i] to whether the row has an action. */
static int choose(struct lock_op *l, const struct batch *rows, const bool *asked, int32_t *chosen,
                  bool *live, struct err *err)
{
    const uint32_t type = TYPE_INT4;
    struct batch view = *rows;
    struct vec answers;
    uint32_t n_ok;
    select_rows(&view, asked);
    int rc =
        view.n_sel ? programs_eval(l->op.x, &l->choice, 1, &type, &view, &answers, &n_ok, err) : 0;
    for (uint32_t k = 0; rc == 0 && k < view.n_sel; k++) {
        uint32_t i = view.sel[k];
        chosen[i] = vec_datum(&answers, i).u.i32;
        live[i] = chosen[i] != 0;
    }
    return rc;
}

static void put_null(struct vec *v, uint32_t row, struct arena *arena)
{
    struct datum null = {.kind = v->kind, .dec_scale = v->dec_scale, .null = true};
    vec_put(v, row, &null, arena);
}

static void unmatch(const struct relock *target, struct batch *rows, uint32_t row)
{
    for (uint32_t c = 0; c < target->n_columns; c++)
        put_null(&rows->cols[target->columns[c]], row, rows->arena);
    put_null(&rows->cols[target->key], row, rows->arena);
}

/* Returns the table of a target row, which may be a partition. */
static uint32_t target_oid_at(const struct lock_op *l, const struct batch *rows, uint32_t row)
{
    const struct plan_lock_rel *target = l->plans[0];
    return target->partition ? (uint32_t)vec_datum(&rows->cols[target->oid], row).u.i64
                             : target->target_oid;
}

/* Fails if one of the `asked` rows already has an action. With `add`, they have one from now on. */
static int reject_merged_rows(struct lock_op *l, const struct batch *rows, const bool *asked,
                              bool add, struct err *err)
{
    if (!memchr(asked, true, rows->n_rows))
        return 0;

    const struct bytes_view *keys = rows->cols[l->plans[0]->key].data;
    bool *is_new = arena_memdup(rows->arena, asked, rows->n_rows);
    for (uint32_t first = 0, end = 0; first < rows->n_rows; first = end) {
        uint32_t oid = target_oid_at(l, rows, first);
        while (end < rows->n_rows && target_oid_at(l, rows, end) == oid)
            end++;

        struct vec part = key_set_vector(keys + first, end - first);
        if (key_set_claim(&l->merged, oid, &part, part.n, is_new + first, add, err))
            return err->code;
    }
    return memcmp(asked, is_new, rows->n_rows) != 0 ? writers_fail_merge(err) : 0;
}

static int reject_repeated_rows(struct lock_op *l, const struct batch *rows, const bool *live,
                                struct err *err)
{
    bool *is_matched = arena_array(rows->arena, bool, rows->n_rows + 1);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        is_matched[i] = live[i] && !vec_is_null(&rows->cols[l->rels[0].key], i);
    return reject_merged_rows(l, rows, is_matched, true, err);
}

/* Fails if a row with an action was changed by a WITH query, or removed by an earlier action. The
 * rows have been locked, and `exists` tells which of them were found. */
static int reject_written_rows(struct lock_op *l, const struct batch *rows, const int32_t *chosen,
                               const bool *exists, struct err *err)
{
    struct exec *x = l->op.x;
    if (!l->n_rels || (writers_are_disjoint(x) && !memchr(exists, false, rows->n_rows)))
        return 0;

    const struct vec *keys = &rows->cols[l->plans[0]->key];
    bool *is_missing = arena_array(rows->arena, bool, rows->n_rows + 1);
    for (uint32_t i = 0; i < rows->n_rows; i++) {
        bool may_be_other_row = !exists[i] && writers_have_moves(x);
        if (!chosen[i] || vec_is_null(keys, i) || may_be_other_row)
            continue;

        is_missing[i] = !exists[i];
        struct vec key = key_set_vector((const struct bytes_view *)keys->data + i, 1);
        bool is_unwritten = true;
        if (!writers_are_disjoint(x) &&
            writers_claim(x, target_oid_at(l, rows, i), &key, 1, &is_unwritten, false, err))
            return err->code;
        if (!is_unwritten)
            return writers_fail_merge(err);
    }
    return reject_merged_rows(l, rows, is_missing, false, err);
}

static void append_column(struct batch *rows, const struct vec *column)
{
    struct vec *cols = arena_array(rows->arena, struct vec, rows->n_cols + 1);
    memcpy(cols, rows->cols, rows->n_cols * sizeof *cols);
    cols[rows->n_cols++] = *column;
    rows->cols = cols;
}

/* A target row that no longer matches after a concurrent update has lost its source row. Puts such
 * rows into l->pending, with their actions for NOT MATCHED BY SOURCE. */
static int split_pairs(struct lock_op *l, const struct batch *rows, const bool *exists,
                       const bool *matches, struct err *err)
{
    uint32_t source_start = ((const struct plan_lock_rows *)l->op.plan)->source_start;
    if (!source_start || memcmp(exists, matches, rows->n_rows) == 0)
        return 0;
    struct batch *alone = l->pending = batch_slice(l->op.x, rows, 0, rows->n_rows);
    bool *live = arena_array(alone->arena, bool, alone->n_rows + 1);
    struct vec chosen;
    vec_alloc(&chosen, PHYS_INT32, alone->n_rows, alone->arena);
    for (uint32_t i = 0; i < alone->n_rows; i++) {
        live[i] = exists[i] && !matches[i];
        for (uint32_t c = source_start; live[i] && c < alone->n_cols; c++)
            put_null(&alone->cols[c], i, alone->arena);
    }
    if (choose(l, alone, live, chosen.data, live, err))
        return err->code;
    append_column(alone, &chosen);
    select_rows(alone, live);
    return reject_repeated_rows(l, alone, live, err);
}

/* Chooses and appends the MERGE action for each row. Only rows with an action are locked. If a
 * target row changed before it was locked, its action is chosen again from its newest version, or
 * as NOT MATCHED if it was deleted or no longer matches. */
static int merge_rows(struct lock_op *l, struct batch *rows, bool *live, bool *changed,
                      struct err *err)
{
    uint32_t n = rows->n_rows;
    struct vec column;
    vec_alloc(&column, PHYS_INT32, n, rows->arena);
    int32_t *chosen = column.data;
    int rc = choose(l, rows, live, chosen, live, err);
    if (rc == 0)
        rc = lock_rels(l, rows, live, changed, err);
    const bool *exists = arena_memdup(rows->arena, live, n);
    if (rc == 0)
        rc = reject_written_rows(l, rows, chosen, exists, err);
    if (rc == 0)
        rc = relock_recheck(l->op.x, l->recheck, rows, live, changed, err);
    if (rc == 0)
        rc = split_pairs(l, rows, exists, live, err);
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        if (!chosen[i] || live[i])
            continue;
        unmatch(&l->rels[0], rows, i);
        changed[i] = true;
    }
    if (rc == 0)
        rc = choose(l, rows, changed, chosen, live, err);
    append_column(rows, &column);
    return rc ? rc : reject_repeated_rows(l, rows, live, err);
}

/* ---- the operator ---- */

/* As in PostgreSQL, a lock skips the rows that a WITH query has updated before it. But if only the
 * order of a join or of two subqueries has put that query first, the lock counts as the earlier
 * one. A statement that pairs the old and the new version of a row would otherwise lose it.
 * `read_count` is that of struct write_order before the lock has read its last input. */
static void order_among_writers(struct lock_op *l, uint64_t read_count)
{
    const struct exec *x = l->op.x;
    for (uint32_t r = 0; r < l->n_rels; r++) {
        struct relock *rel = &l->rels[r];
        const struct with_writer *w = writers_list_with_queries(x, l->plans[r]->table_oid);
        for (; w && rel->is_locking_clause && rel->with_writes != WITH_WRITES_SKIPPED;
             w = w->next) {
            bool feeds_lock = w->spool->last_read > read_count;
            bool is_earlier = w->spool->is_read_by_main && !x->write_order.join_depth;
            rel->with_writes =
                feeds_lock || is_earlier ? WITH_WRITES_SKIPPED : WITH_WRITES_RETURNED;
        }
    }
}

static int read_input(struct lock_op *l, int64_t *wanted, struct err *err)
{
    uint64_t read_count = l->op.x->write_order.read_count;
    int rc = read_batches(l, wanted, err);
    order_among_writers(l, read_count);
    return rc;
}

static int lock_next(struct lock_op *l, uint32_t rows_max, struct err *err)
{
    kv_forgo_announcements(l->op.x->env.txn); /* The rows may never be written. */
    if (l->stored.store)
        return take_stored(l, err);

    l->keeps_order =
        l->is_sorted && (l->n_rels > 1 || kv_is_divided(l->op.x->env.kv, l->rels->schema));
    int64_t wanted = count_read_ahead(l, rows_max);
    int rc = read_input(l, &wanted, err);
    if (rc || !l->locked)
        return rc;

    if (l->keeps_order && wanted > 0) {
        if (store_rows(l, wanted, err) || lock_stored(l, err))
            return err->code;
        return take_stored(l, err);
    }
    return l->choice.exec ? merge_rows(l, l->locked->rows, l->locked->live, l->locked->changed, err)
                          : lock_and_recheck(l, err);
}

static int next_locked(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct lock_op *l = (struct lock_op *)op;
    if (l->pending) {
        *out = l->pending;
        l->pending = NULL;
        return 0;
    }
    if (op->x->plan->head->command != PLAN_SELECT) /* It locks beside the rows that are written. */
        kv_yield_count_rows(op->x->env.txn, 1);
    int rc = l->locked ? 0 : lock_next(l, rows_max, err);
    if (rc || !l->locked)
        return rc;
    struct batch *rows = l->locked->rows;
    op->x->wrote = true;
    select_rows(rows, l->locked->live);
    l->locked = l->locked->next;
    /* The target row of a split pair goes first, because its source row may insert the same key. */
    *out = l->pending ? l->pending : rows;
    l->pending = l->pending ? rows : NULL;
    return 0;
}

static void rewind_locked(struct op *op)
{
    struct lock_op *l = (struct lock_op *)op;
    while (l->locked)
        drop_first_batch(l);
    drop_stored(l);
}

static void close_locked(struct op *op)
{
    rewind_locked(op);
    batch_destroy(((struct lock_op *)op)->pending);
    key_set_done(&((struct lock_op *)op)->merged);
}

static const struct op_vtable lock_vtable = {next_locked, rewind_locked, close_locked};

int op_plan_lock_rows(struct exec *x, const struct plan_lock_rows *plan, struct op **out,
                      struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot lock rows");
    int rc = op_new(x, &plan->op, sizeof(struct lock_op), &lock_vtable, out, err);
    if (rc)
        return rc;
    struct lock_op *l = (struct lock_op *)*out;
    const struct plan *bytes = &x->plan->plan;
    const struct plan_col *cols = plan_at(bytes, plan->op.cols, struct plan_col);
    l->op.pure = false;
    l->is_sorted = !plan->choice && plan->rels.n && is_sorted(x->plan, &plan->op);
    if (plan->presorted_keys)
        sort_incrementally(l->op.child[0], plan->presorted_keys);
    l->n_rels = plan->rels.n;
    l->rels = op_alloc(x, sizeof *l->rels * (l->n_rels + 1));
    l->plans = op_alloc(x, sizeof(struct plan_lock_rel *) * (l->n_rels + 1));
    for (uint32_t i = 0; i < l->n_rels; i++) {
        const struct plan_lock_rel *r = l->plans[i] =
            plan_at(bytes, plan_list_get(bytes, plan->rels, i), struct plan_lock_rel);
        l->is_sorted &= r->wait == KV_WAIT;
        uint32_t *types = op_alloc(x, sizeof *types * (r->columns.n + 1));
        for (uint32_t c = 0; c < r->columns.n; c++)
            types[c] = cols[plan_list_get(bytes, r->columns, c)].type_oid;
        l->rels[i] = (struct relock){
            .x = x,
            .schema = x->plan->schemas[r->schema],
            .mode = r->mode,
            .wait = r->wait,
            .table = plan_str(bytes, r->table_name),
            .key = r->key,
            .ctid_suffix = r->ctid_suffix,
            .has_locked_input = r->has_locked_input,
            .is_locking_clause = !r->target_oid,
            .columns = r->columns.n ? plan_at(bytes, r->columns.at, uint32_t) : NULL,
            .ids = r->column_ids.n ? plan_at(bytes, r->column_ids.at, uint32_t) : NULL,
            .keys = r->keys.n ? plan_at(bytes, r->keys.at, uint32_t) : NULL,
            .n_keys = r->keys.n,
            .n_columns = r->columns.n,
            .types = types};
    }
    for (uint32_t i = 0; i < l->n_rels; i++)
        l->rels[i].is_sorted = l->is_sorted;
    /* MERGE locks only the rows for which it has chosen an action. */
    if (l->n_rels == 1 && !plan->choice && !l->plans[0]->partition)
        scan_expect_locks(l->op.child[0], l->rels[0].schema, l->rels[0].mode, l->rels[0].wait,
                          false);
    key_set_init(&l->merged, x);
    rc = program_open(x, plan->choice, &l->choice, err);
    return rc ? rc : relock_open_steps(x, plan->recheck, &l->recheck, err);
}
