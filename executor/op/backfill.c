/* backfill.c: the FILL operator, which writes a table's existing rows into a new index or into the
 * new physical tables of a table rewrite.
 *
 * The storage layer writes sorted keys once, but must merge scattered keys repeatedly. Rows are
 * therefore buffered until they fill a share of the statement's memory, and each such run is sorted
 * before it is written. If only one physical table is filled and the rows already arrive in its
 * order, smaller runs are used.
 */
#include <stdio.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/rows/key_sort.h"
#include "executor/write/exclusion.h"
#include "executor/write/postings.h"

enum {
    ITEMS_BYTES_MAX = 128 << 20,
    ORDERED_BYTES = 4 << 20,
    /* The number of rows in one write request. It exceeds a batch because each request waits for
     * the Raft log. */
    WRITE_ROWS = 4 * BATCH_ROWS,
};

struct fill_op {
    struct op op;
    const struct plan_fill *plan;
    struct target target;
    struct batch_list run; /* The buffered rows, with all columns of the table. */
    uint64_t run_bytes_max;
    /* True if only one physical table is filled and all rows so far were in its order. */
    bool in_order;
    struct buf last_key;
};

/* The entries that the buffered rows (fill_op.run) add to one physical table or index. `keys` and
 * `values` have one element for each buffered batch. */
struct entries {
    struct key_ref *refs;
    size_t n;
    struct bytes_view **keys;
    struct vec **values;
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

/* Adds index entries while other transactions write the table. A conflicting entry is a duplicate
 * only if it is not the row's own entry, which a concurrent writer may have added. */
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

static int write_items(struct fill_op *f, uint32_t index, struct err *err)
{
    struct postings entries;
    uint64_t bytes_max = f->run_bytes_max < ITEMS_BYTES_MAX ? f->run_bytes_max : ITEMS_BYTES_MAX;
    int rc = 0;
    postings_init(&entries, f->op.x->env.account);
    for (uint32_t b = 0; !rc && b < f->run.n; b++) {
        rc = target_postings(&f->target, index, f->run.batches[b], NULL, &entries, err);
        if (!rc && (b + 1 == f->run.n || 2 * entries.arena.total_bytes >= bytes_max))
            rc = target_write_postings(&f->target, index, KV_PUT, true, &entries, err);
    }
    postings_clear(&entries);
    return rc;
}

/* Copies one column of the entries `refs` into `out`. Long strings still point into the buffered
 * rows. */
static void gather_values(const struct entries *e, uint32_t column, const struct key_ref *refs,
                          uint32_t n, struct vec *out, struct arena *arena)
{
    size_t width = phys_width[out->kind];
    for (uint32_t i = 0, more; i < n; i += more) {
        const struct vec *from = &e->values[refs[i].batch][column];
        uint32_t row = from->form == VEC_CONST ? 0 : refs[i].row;
        more = 1;
        while (from->form == VEC_FLAT && i + more < n && refs[i + more].batch == refs[i].batch &&
               refs[i + more].row == row + more)
            more++;
        memcpy((char *)out->data + i * width, (const char *)from->data + row * width, more * width);
        for (uint32_t k = 0; k < more; k++)
            if (vec_is_null(from, row + k))
                vec_set_null(out, i + k, arena);
    }
}

/* Copies the keys of the entries `refs` into `keys`. Reaching a key costs two CPU cache misses, so
 * the keys are prefetched, and short ones are copied into contiguous memory. */
static void gather_keys(const struct entries *e, const struct key_ref *refs, uint32_t n,
                        struct bytes_view *keys, struct arena *arena)
{
    enum { AHEAD = 16, COPIED_BYTES = 64 };
    for (uint32_t i = 0; i < n; i++) {
        if (i + AHEAD < n)
            __builtin_prefetch(&e->keys[refs[i + AHEAD].batch][refs[i + AHEAD].row]);
        keys[i] = e->keys[refs[i].batch][refs[i].row];
    }
    for (uint32_t i = 0; i < n; i++) {
        if (i + AHEAD < n)
            __builtin_prefetch(view_data(&keys[i + AHEAD]));
        if (keys[i].len > VIEW_INLINE && keys[i].len <= COPIED_BYTES)
            keys[i].ptr = arena_memdup(arena, keys[i].ptr, keys[i].len);
    }
}

static int write_sorted(struct fill_op *f, uint32_t index, const struct entries *e,
                        const struct key_ref *refs, uint32_t n, struct arena *arena,
                        struct err *err)
{
    struct exec *x = f->op.x;
    const struct target_index *storage = &f->target.indexes[index];
    struct bytes_view *keys = arena_array(arena, struct bytes_view, n);
    struct vec *columns = arena_array(arena, struct vec, storage->plan->values.n + 1);
    uint8_t *results = arena_array(arena, uint8_t, n);
    gather_keys(e, refs, n, keys, arena);
    for (uint32_t c = 0; c < storage->plan->values.n; c++) {
        vec_alloc(&columns[c], (enum phys_kind)e->values[0][c].kind, n, arena);
        columns[c].dec_scale = e->values[0][c].dec_scale;
        gather_values(e, c, refs, n, &columns[c], arena);
        compute_tick(n / 8);
    }
    struct kv_write write = {
        .schema = storage->schema, .op = KV_INSERT, .n_rows = n, .keys = keys, .columns = columns};
    int rc = kv_bulk_write(x->env.task, x->env.txn, &write, results, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        if (results[i] == KV_ROW_EXISTS)
            rc = target_duplicated(&f->target, index, f->run.batches[refs[i].batch], refs[i].row,
                                   err);
    return rc;
}

static int list_entries(struct fill_op *f, uint32_t index, struct entries *e, struct arena *arena,
                        struct err *err)
{
    *e = (struct entries){.refs = arena_alloc(arena, (f->run.rows + 1) * sizeof *e->refs),
                          .keys = arena_array(arena, struct bytes_view *, f->run.n),
                          .values = arena_array(arena, struct vec *, f->run.n)};
    int rc = 0;
    for (uint32_t b = 0; b < f->run.n && !rc; b++) {
        struct batch *rows = f->run.batches[b];
        e->keys[b] = arena_alloc(arena, (rows->n_rows + 1) * sizeof **e->keys);
        if (!(rc = target_keys(&f->target, index, rows, NULL, e->keys[b], arena, err)))
            rc = target_values(&f->target, index, rows, &e->values[b], arena, err);
        for (uint32_t i = 0; i < rows->n_rows && !rc; i++)
            if (e->keys[b][i].len)
                e->refs[e->n++] = (struct key_ref){.batch = b, .row = i};
        rc = rc ? rc : compute_check(rows->n_rows, err);
    }
    return rc;
}

/* Returns true if the entries are sorted and do not precede the last key written. If so, remembers
 * their last key. */
static bool follow_last(struct fill_op *f, const struct entries *e)
{
    struct bytes_view last = view_of(f->last_key.data, (uint32_t)f->last_key.len);
    for (size_t i = 0; i < e->n; i++) {
        const struct bytes_view *key = &e->keys[e->refs[i].batch][e->refs[i].row];
        if (view_compare(&last, key) > 0)
            return false;
        last = *key;
    }
    if (e->n) {
        buf_reset(&f->last_key);
        buf_put(&f->last_key, view_data(&last), last.len);
    }
    return true;
}

/* Sorts the entries that the buffered rows produce for an ordered index, and writes them. If `held`
 * is not NULL and the entries turn out not to be in order already, writes nothing and sets *held.
 */
static int write_ordered(struct fill_op *f, uint32_t index, bool *held, struct arena *arena,
                         struct err *err)
{
    struct entries e;
    struct arena scratch;
    int rc = list_entries(f, index, &e, arena, err);
    f->in_order = !rc && f->in_order && follow_last(f, &e);
    if (rc || (held && (*held = !f->in_order)))
        return rc;
    arena_init(&scratch, arena->account);
    if (!f->in_order)
        rc = key_sort(e.refs, arena_alloc(&scratch, (e.n + 1) * sizeof *e.refs), e.n, e.keys, err);
    for (size_t at = 0; !rc && at < e.n && !(rc = compute_check(0, err)); at += WRITE_ROWS) {
        uint32_t n = e.n - at < WRITE_ROWS ? (uint32_t)(e.n - at) : WRITE_ROWS;
        arena_reset(&scratch);
        rc = write_sorted(f, index, &e, e.refs + at, n, &scratch, err);
    }
    arena_done(&scratch);
    return rc;
}

static uint32_t first_storage(const struct fill_op *f)
{
    return f->plan->mode == PLAN_FILL_ALL ? 0 : 1;
}

static int write_run(struct fill_op *f, bool only_in_order, struct err *err)
{
    struct target *t = &f->target;
    bool held = false;
    int rc = 0;
    for (uint32_t i = first_storage(f); !rc && f->run.n && i < t->n_indexes; i++) {
        struct arena arena;
        arena_init(&arena, t->x->env.account);
        rc = t->indexes[i].plan->items.n
                 ? write_items(f, i, err)
                 : write_ordered(f, i, only_in_order ? &held : NULL, &arena, err);
        arena_done(&arena);
    }
    if (!held)
        batch_list_clear(&f->run);
    return rc;
}

static bool is_left_out(const struct vec *v)
{
    return v->form == VEC_CONST && vec_is_null(v, 0);
}

/* Appends a copy of the rows to the buffer f->run. Columns that no index entry needs arrive as a
 * constant null and are stored that way. */
static int keep_rows(struct fill_op *f, const struct batch *in, struct err *err)
{
    struct batch needed = *in;
    needed.cols = arena_array(in->arena, struct vec, in->n_cols + 1);
    needed.n_cols = 0;
    for (uint32_t c = 0; c < in->n_cols; c++)
        if (!is_left_out(&in->cols[c]))
            needed.cols[needed.n_cols++] = in->cols[c];
    int rc = batch_list_add(f->op.x, &f->run, &needed, "an index's entries", err);
    if (rc)
        return rc;
    struct batch *rows = f->run.batches[f->run.n - 1];
    struct vec *kept = rows->cols;
    rows->cols = arena_array(rows->arena, struct vec, in->n_cols + 1);
    rows->n_cols = in->n_cols;
    for (uint32_t c = 0; c < in->n_cols; c++) {
        struct datum null = datum_null((enum phys_kind)in->cols[c].kind);
        null.dec_scale = in->cols[c].dec_scale;
        if (is_left_out(&in->cols[c]))
            vec_const(&rows->cols[c], &null, rows->n_rows, rows->arena);
        else
            rows->cols[c] = *kept++;
    }
    return 0;
}

/* Adds the rows of `in`, which has all columns of the table, to the buffer f->run. Sorts and writes
 * the buffered rows when there are enough. */
static int take_rows(struct fill_op *f, const struct batch *in, struct err *err)
{
    enum { ENTRY_BYTES = 2 * sizeof(struct key_ref) + sizeof(struct bytes_view) };
    struct target *t = &f->target;
    int rc = keep_rows(f, in, err);
    if (rc)
        return rc;
    struct batch *rows = f->run.batches[f->run.n - 1];
    if (f->plan->mode == PLAN_FILL_ALL)
        rc = check_key_nulls(t, rows, err);
    for (uint32_t i = 1; i < t->n_indexes && !rc; i++)
        if (t->indexes[i].exclusion)
            rc = target_note_rows(t, i, rows, NULL, err);
    /* Count the buffered rows' memory twice, because building their index keys will copy the
     * values. */
    uint64_t bytes = 2 * f->run.bytes + f->run.rows * ENTRY_BYTES;
    if (rc || (bytes < f->run_bytes_max && !(f->in_order && bytes >= ORDERED_BYTES)))
        return rc;
    return write_run(f, bytes < f->run_bytes_max, err);
}

static int take_batch(struct fill_op *f, const struct batch *in, struct err *err)
{
    bool is_shared = f->plan->mode == PLAN_FILL_SHARED;
    if (!is_shared && in->n_cols >= f->target.n_row)
        return take_rows(f, in, err);
    struct batch *rows = target_full_rows(&f->target, in);
    int rc = is_shared ? add_entries(&f->target, 1, rows, err) : take_rows(f, rows, err);
    batch_destroy(rows);
    return rc;
}

static int next_fill(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct fill_op *f = (struct fill_op *)op;
    struct batch *in = NULL;
    bool only_checks = f->plan->mode == PLAN_FILL_NOTHING;
    int rc = 0;
    while (!rc && !(rc = op_next(op->child[0], BATCH_ROWS, &in, err)) && in) {
        if (only_checks)
            target_note_keys(&f->target, 1, in->cols[0].data, in->n_rows);
        else
            rc = take_batch(f, in, err);
        batch_destroy(in);
    }
    if (!rc)
        rc = write_run(f, false, err);
    return rc ? rc
              : exclusion_check_written(&f->target,
                                        only_checks ? EXCLUSION_DEFERRED : EXCLUSION_BUILD, err);
}

static void close_fill(struct op *op)
{
    struct fill_op *f = (struct fill_op *)op;
    batch_list_clear(&f->run);
    buf_done(&f->last_key);
}

/* Returns how many bytes of rows to buffer before sorting and writing them. This is at most a
 * quarter of the tightest memory limit, and at most an eighth if keys are computed from
 * expressions, because their length is then unknown. */
static uint64_t choose_run_bytes(const struct target *t)
{
    uint64_t bytes = (uint64_t)OPTIMIZATION(index_build_run_bytes), share = 4;
    for (uint32_t i = 0; i < t->n_indexes; i++) {
        const struct target_index *x = &t->indexes[i];
        for (uint32_t k = 0; k < x->plan->key.n; k++)
            share = x->parts[k]->opaque || x->plan->inputs.n ? 8 : share;
    }
    for (const struct mem_account *a = t->x->env.account; a; a = a->parent)
        if (a->limit_bytes && a->limit_bytes / share < bytes)
            bytes = a->limit_bytes / share;
    return bytes;
}

static const struct op_vtable fill_vtable = {.next = next_fill, .close = close_fill};

int op_plan_fill(struct exec *x, const struct plan_fill *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot write rows");
    int rc = op_new(x, &plan->op, sizeof(struct fill_op), &fill_vtable, out, err);
    if (rc)
        return rc;
    struct fill_op *f = (struct fill_op *)*out;
    f->plan = plan;
    f->op.pure = false;
    rc = target_open(x, plan->target, &f->target, err);
    if (rc)
        return rc;
    f->run_bytes_max = choose_run_bytes(&f->target);
    f->in_order = f->target.n_indexes == first_storage(f) + 1 &&
                  !f->target.indexes[first_storage(f)].plan->items.n;
    return 0;
}
