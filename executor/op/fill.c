/* fill.c: FILL: the rows a table has, into a new index or into the table's new storages.
 *
 * Storage takes keys in their order several times faster than scattered ones. So rows are held
 * until they fill a share of the statement's memory, and each such run is written sorted.
 */
#include <stdio.h>

#include "base/compute.h"
#include "base/sort.h"
#include "executor/exclusion.h"

enum { RUN_BYTES_MAX = 128 << 20 };

struct fill_op {
    struct op op;
    const struct plan_fill *plan;
    struct target target;
    struct batch_list run; /* full rows */
    uint64_t run_bytes_max;
};

struct entry {
    struct bytes_view key;
    uint32_t batch, row;
};

static int check_key_nulls(struct target *t, const struct batch *rows, struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    for (uint32_t k = 0; k < table->plan->key.n; k++) {
        uint32_t column = table->parts[k]->column, row = 0;
        while (row < rows->n_rows && !vec_is_null(&rows->cols[column], row))
            row++;
        if (row == rows->n_rows)
            continue;
        err_set(err, ERR_NOT_NULL_VIOLATION,
                "column \"%s\" of relation \"%s\" contains null values", target_column(t, column),
                plan_str(&t->x->plan->plan, t->plan->table_name));
        target_name(t, err);
        snprintf(err->column_name, sizeof err->column_name, "%s", target_column(t, column));
        return err->code;
    }
    return 0;
}

/* Among other writers: the entry that is in the way may be the row's own. */
static int add_entries(struct target *t, uint32_t index, struct batch *rows, struct err *err)
{
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    bool *exists = arena_array(rows->arena, bool, rows->n_rows + 1), *own = NULL, any = false;
    int rc = target_write(t, index, t->indexes[index].plan->unique ? KV_INSERT : KV_PUT, rows, NULL,
                          results, false, NULL, rows->arena, err);
    for (uint32_t i = 0; !rc && i < rows->n_rows; i++)
        any |= exists[i] = results[i] == KV_ROW_EXISTS;
    if (any)
        rc = target_own_entries(t, index, rows, exists, &own, rows->arena, err);
    for (uint32_t i = 0; !rc && any && i < rows->n_rows; i++)
        if (exists[i] && !(own && own[i]))
            rc = target_duplicated(t, index, rows, i, err);
    return rc;
}

/* ---- runs ---- */

static int write_items(struct fill_op *f, uint32_t index, struct arena *arena, struct err *err)
{
    struct item_list entries = {.arena = arena};
    int rc = 0;
    for (uint32_t b = 0; !rc && b < f->run.n; b++) {
        rc = target_entries(&f->target, index, f->run.batches[b], NULL, &entries, err);
        if (rc || (b + 1 < f->run.n && arena->total_bytes < f->run_bytes_max))
            continue;
        item_list_sort(&entries);
        rc = target_write_entries(&f->target, index, KV_PUT, true, &entries, err);
        arena_reset(arena);
        entries = (struct item_list){.arena = arena};
    }
    return rc;
}

/* values: by batch of the run, the storage's value columns. */
static int write_sorted(struct fill_op *f, uint32_t index, const struct entry *entries, uint32_t n,
                        struct vec *const *values, struct arena *arena, struct err *err)
{
    struct exec *x = f->op.x;
    const struct target_index *storage = &f->target.indexes[index];
    struct bytes_view *keys = arena_array(arena, struct bytes_view, n);
    struct vec *columns = arena_array(arena, struct vec, storage->plan->values.n + 1);
    uint8_t *results = arena_array(arena, uint8_t, n);
    for (uint32_t i = 0; i < n; i++)
        keys[i] = entries[i].key;
    for (uint32_t c = 0; c < storage->plan->values.n; c++) {
        vec_alloc(&columns[c], (enum phys_kind)values[0][c].kind, n, arena);
        columns[c].dec_scale = values[0][c].dec_scale;
        for (uint32_t i = 0; i < n; i++) {
            struct datum value = vec_datum(&values[entries[i].batch][c], entries[i].row);
            vec_put_slowly(x->env.task, &columns[c], i, &value, arena);
        }
        compute_tick(n / 8);
    }
    struct kv_write write = {
        .schema = storage->schema, .op = KV_INSERT, .n_rows = n, .keys = keys, .columns = columns};
    int rc = kv_bulk_write(x->env.task, x->env.txn, &write, results, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        if (results[i] == KV_ROW_EXISTS)
            rc = target_duplicated(&f->target, index, f->run.batches[entries[i].batch],
                                   entries[i].row, err);
    return rc;
}

static int compare_entries(const void *a, const void *b, void *ctx)
{
    return view_compare(&((const struct entry *)a)->key, &((const struct entry *)b)->key);
}

static int write_ordered(struct fill_op *f, uint32_t index, struct arena *arena, struct err *err)
{
    struct entry *entries = arena_alloc(arena, (f->run.rows + 1) * sizeof *entries);
    struct vec **values = arena_array(arena, struct vec *, f->run.n);
    struct bytes_view *keys = arena_array(arena, struct bytes_view, BATCH_ROWS);
    struct arena scratch;
    uint32_t n = 0;
    int rc = 0;
    for (uint32_t b = 0; b < f->run.n && !rc; b++) {
        struct batch *rows = f->run.batches[b];
        if (!(rc = target_keys(&f->target, index, rows, NULL, keys, arena, err)))
            rc = target_values(&f->target, index, rows, &values[b], arena, err);
        for (uint32_t i = 0; i < rows->n_rows && !rc; i++)
            if (keys[i].len)
                entries[n++] = (struct entry){keys[i], b, i};
        rc = rc ? rc : compute_check(rows->n_rows, err);
    }
    if (!rc)
        sort_stable(entries, n, sizeof *entries, compare_entries, NULL, compute_over);
    arena_init(&scratch, arena->account);
    for (uint32_t at = 0; !rc && at < n && !(rc = compute_check(0, err)); at += BATCH_ROWS) {
        rc = write_sorted(f, index, entries + at, n - at < BATCH_ROWS ? n - at : BATCH_ROWS, values,
                          &scratch, err);
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}

static int write_run(struct fill_op *f, struct err *err)
{
    struct target *t = &f->target;
    int rc = 0;
    for (uint32_t i = f->plan->mode == PLAN_FILL_ALL ? 0 : 1; !rc && f->run.n && i < t->n_indexes;
         i++) {
        struct arena arena;
        arena_init(&arena, t->x->env.account);
        rc = t->indexes[i].plan->items.n ? write_items(f, i, &arena, err)
                                         : write_ordered(f, i, &arena, err);
        arena_done(&arena);
    }
    batch_list_clear(&f->run);
    return rc;
}

static int take_rows(struct fill_op *f, struct batch *rows, struct err *err)
{
    enum { ENTRY_BYTES = 3 * sizeof(struct entry) }; /* sorted, and with a key beside it */
    struct target *t = &f->target;
    int rc = f->plan->mode == PLAN_FILL_ALL ? check_key_nulls(t, rows, err) : 0;
    if (f->plan->mode == PLAN_FILL_SHARED)
        return add_entries(t, 1, rows, err);
    for (uint32_t i = 1; i < t->n_indexes && !rc; i++)
        if (t->indexes[i].exclusion)
            rc = target_note_rows(t, i, rows, NULL, err);
    if (!rc)
        rc = batch_list_add(t->x, &f->run, rows, "an index's entries", err);
    return rc || f->run.bytes + f->run.rows * ENTRY_BYTES < f->run_bytes_max ? rc
                                                                             : write_run(f, err);
}

static int next_fill(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct fill_op *f = (struct fill_op *)op;
    struct batch *in = NULL;
    bool only_checks = f->plan->mode == PLAN_FILL_NOTHING;
    int rc = 0;
    while (!rc && !(rc = op_next(op->child[0], BATCH_ROWS, &in, err)) && in) {
        struct batch *rows = only_checks ? NULL : target_full_rows(&f->target, in);
        if (only_checks)
            target_note_keys(&f->target, 1, in->cols[0].data, in->n_rows);
        else
            rc = take_rows(f, rows, err);
        batch_destroy(in);
        batch_destroy(rows);
    }
    if (!rc)
        rc = write_run(f, err);
    return rc ? rc
              : exclusion_settle(&f->target, only_checks ? EXCLUSION_DEFERRED : EXCLUSION_BUILD,
                                 err);
}

static void close_fill(struct op *op)
{
    batch_list_clear(&((struct fill_op *)op)->run);
}

/* An eighth of the tightest limit: keys that are computed take room too. */
static uint64_t choose_run_bytes(const struct mem_account *account)
{
    uint64_t bytes = RUN_BYTES_MAX;
    for (; account; account = account->parent)
        if (account->limit_bytes && account->limit_bytes / 8 < bytes)
            bytes = account->limit_bytes / 8;
    return bytes;
}

static const struct op_vtable fill_vtable = {.next = next_fill, .close = close_fill};

int op_plan_fill(struct exec *x, const struct plan_fill *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a fragment may not write");
    int rc = op_new(x, &plan->op, sizeof(struct fill_op), &fill_vtable, out, err);
    if (rc)
        return rc;
    struct fill_op *f = (struct fill_op *)*out;
    f->plan = plan;
    f->op.pure = false;
    f->run_bytes_max = choose_run_bytes(x->env.account);
    return target_open(x, plan->target, &f->target, err);
}
