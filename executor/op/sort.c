/* sort.c: SORT (whole or top-N) by normalised keys.
 *
 * Rows gather in memory; what the statement's memory does not hold leaves as a sorted run, and the
 * runs are merged (../runs.h).
 */
#include <stdlib.h>
#include <string.h>

#include "base/compute.h"
#include "base/sort.h"
#include "executor/exec_int.h"
#include "executor/runs.h"
#include "types/type/type.h"

/* A row: its normalised key and where it lies. */
struct sort_row {
    const uint8_t *key;
    uint32_t len;
    uint32_t batch, row;
};

struct sort_op {
    struct op op;
    const struct plan_sort *plan;
    struct program limit, offset;
    struct batch_list store;
    struct arena keys;
    struct sort_row *rows;
    uint64_t n, cap, at;
    uint64_t keep; /* top-N: rows that can matter; 0 = all */
    uint64_t store_bytes;
    struct runs runs;
    bool sorted;
};

static int compare_rows(const void *a, const void *b, void *ctx)
{
    const struct sort_row *x = a, *y = b;
    uint32_t shorter = x->len < y->len ? x->len : y->len;
    if (compute_over(1 + shorter / 1024)) /* the order does not matter any more */
        return 0;
    return key_compare(x->key, x->len, y->key, y->len);
}

static int learn_keep(struct sort_op *s, struct err *err)
{
    struct program *parts[2] = {&s->limit, &s->offset};
    struct arena scratch;
    int rc = 0;
    s->keep = 0;
    if (!s->limit.exec)
        return 0;
    arena_init(&scratch, NULL);
    for (int i = 0; rc == 0 && i < 2; i++) {
        struct datum v = {.null = true};
        if (parts[i]->exec)
            rc = program_scalar(s->op.x, parts[i], &scratch, &v, err);
        if (i == 0 && (v.null || v.u.i64 < 0)) {
            s->keep = 0;
            break;
        }
        s->keep += v.null || v.u.i64 < 0 ? 0 : (uint64_t)v.u.i64;
        if (i == 0)
            s->keep++; /* so that LIMIT 0 is not "all" */
    }
    arena_done(&scratch);
    if (s->keep > UINT32_MAX) /* drivers say "all" by the greatest number they know */
        s->keep = 0;
    return rc;
}

static int add_rows(struct sort_op *s, const struct batch *b, struct err *err)
{
    const struct plan *plan = &s->op.x->plan->plan;
    int rc = batch_list_add(s->op.x, &s->store, b, "sorting", err);
    if (rc)
        return rc;
    const struct batch *own = s->store.batches[s->store.n - 1];
    s->store_bytes += own->arena->total_bytes;
    struct buf key = compute_buf();
    for (uint32_t i = 0; i < own->n_rows; i++) {
        buf_reset(&key);
        for (uint32_t k = 0; k < s->plan->keys.n; k++) {
            const struct plan_sort_key *p =
                plan_at(plan, plan_list_get(plan, s->plan->keys, k), struct plan_sort_key);
            struct datum d = vec_datum(&own->cols[p->column], i);
            type_key_append(&key, p->type_oid, p->desc, p->nulls_first, &d);
        }
        if (s->n == s->cap) {
            uint64_t cap = s->cap ? s->cap * 2 : 1024;
            mem_charge_always(s->op.x->env.account, (cap - s->cap) * sizeof *s->rows);
            s->rows = grow_array(s->rows, s->n * sizeof *s->rows, cap * sizeof *s->rows);
            s->cap = cap;
        }
        uint8_t *kept = arena_alloc(&s->keys, key.len);
        compute_copy(kept, key.data, key.len);
        s->rows[s->n++] = (struct sort_row){kept, (uint32_t)key.len, s->store.n - 1, i};
    }
    buf_done(&key);
    return 0;
}

/* Top-N: when far more rows than can matter have gathered, only the best stay. */
static int shrink(struct sort_op *s, struct err *err)
{
    if (!s->keep || s->n < s->keep * 2 + 8192)
        return 0;
    sort_stable(s->rows, s->n, sizeof *s->rows, compare_rows, NULL, compute_over);
    struct batch_list old = s->store;
    struct sort_row *rows = s->rows;
    struct arena keys = s->keys;
    mem_release(s->op.x->env.account, s->cap * sizeof *s->rows);
    uint64_t keep = s->keep < s->n ? s->keep : s->n;
    s->store = (struct batch_list){0};
    s->rows = NULL;
    s->n = s->cap = s->store_bytes = 0;
    arena_init(&s->keys, s->op.x->env.account);
    int rc = 0;
    for (uint64_t i = 0; rc == 0 && i < keep;) {
        uint16_t sel = (uint16_t)rows[i].row;
        struct batch one = *old.batches[rows[i].batch];
        one.sel = &sel;
        one.n_sel = 1;
        rc = add_rows(s, &one, err);
        i++;
    }
    batch_list_clear(&old);
    free(rows);
    arena_done(&keys);
    return rc;
}

/* Rows of a store in any order as one batch; numeric forms may differ between its batches. */
static struct batch *pick_rows(struct sort_op *s, const struct sort_row *rows, uint32_t n,
                               bool with_key)
{
    const struct plan_op *plan = s->op.plan;
    const struct plan_col *cols = plan_at(&s->op.x->plan->plan, plan->cols, struct plan_col);
    struct batch *out = batch_for(s->op.x, plan->n_cols + (with_key ? 1 : 0));
    out->n_rows = n;
    for (uint32_t c = 0; c < plan->n_cols; c++) {
        const struct vec *first = &s->store.batches[rows[0].batch]->cols[c];
        vec_alloc(&out->cols[c], (enum phys_kind)first->kind, n, out->arena);
        out->cols[c].dec_scale = first->dec_scale;
        compute_tick(1 + n / 2); /* they lie anywhere in memory */
        for (uint32_t i = 0; i < n && !compute_over(0); i++) { /* nobody will look at the rest */
            struct datum d = vec_datum(&s->store.batches[rows[i].batch]->cols[c], rows[i].row);
            vec_put_value(&out->cols[c], i, cols[c].type_oid, &d, out->arena);
        }
    }
    if (!with_key)
        return out;
    struct vec *keys = &out->cols[plan->n_cols];
    vec_alloc(keys, PHYS_BYTES, n, out->arena);
    for (uint32_t i = 0; i < n && !compute_over(0); i++) {
        struct datum key = datum_bytes(rows[i].key, rows[i].len);
        ((struct bytes_view *)keys->data)[i] = compute_copy_datum(&key, out->arena).u.bytes;
    }
    return out;
}

/* ---- what does not fit ---- */

enum { RUN_BLOCK = 32 * 1024 };

static uint64_t held_bytes(const struct sort_op *s)
{
    return s->store_bytes + s->keys.total_bytes + s->cap * sizeof *s->rows;
}

static void drop_rows(struct sort_op *s)
{
    batch_list_clear(&s->store);
    free(s->rows);
    mem_release(s->op.x->env.account, s->cap * sizeof *s->rows);
    s->rows = NULL;
    s->n = s->cap = s->at = s->store_bytes = 0;
    arena_reset(&s->keys);
}

/* The rows gathered so far leave as a run. */
static int write_run(struct sort_op *s, struct err *err)
{
    uint64_t fit = RUN_BLOCK * s->n / (held_bytes(s) + 1);
    uint32_t block = fit < 1 ? 1 : fit > BATCH_ROWS ? BATCH_ROWS : (uint32_t)fit;
    struct spill *run = spill_create(s->op.x);
    int rc = 0;
    sort_stable(s->rows, s->n, sizeof *s->rows, compare_rows, NULL, compute_over);
    for (uint64_t i = 0; rc == 0 && i < s->n; i += block) {
        uint32_t n = s->n - i < block ? (uint32_t)(s->n - i) : block;
        struct batch *b = pick_rows(s, s->rows + i, n, true);
        rc = compute_check(n, err);
        if (rc == 0)
            rc = spill_put(run, b, err);
        batch_destroy(b);
    }
    drop_rows(s);
    if (rc) {
        spill_destroy(run);
        return rc;
    }
    s->op.actual.spilled_bytes += spill_bytes(run);
    return runs_add(&s->runs, run, err);
}

static int fill_sort(struct sort_op *s, struct err *err)
{
    int rc = learn_keep(s, err);
    while (rc == 0) {
        struct batch *b;
        rc = op_next(s->op.child[0], BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        rc = add_rows(s, b, err);
        batch_destroy(b);
        if (rc == 0)
            rc = shrink(s, err);
        if (rc == 0 && s->n && spill_wanted(s->op.x, held_bytes(s), 0))
            rc = write_run(s, err);
    }
    if (rc == 0 && s->runs.n && s->n)
        rc = write_run(s, err);
    if (rc)
        return rc;
    sort_stable(s->rows, s->n, sizeof *s->rows, compare_rows, NULL, compute_over);
    s->op.actual.memory_bytes = s->keys.total_bytes + s->n * sizeof *s->rows;
    s->sorted = true;
    return 0;
}

static int next_sort(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct sort_op *s = (struct sort_op *)op;
    if (!s->sorted) {
        int rc = fill_sort(s, err);
        if (rc)
            return rc;
    }
    if (s->runs.n)
        return runs_next(&s->runs, rows_max, false, out, err);
    uint64_t left = s->n - s->at;
    uint32_t n = left < rows_max ? (uint32_t)left : rows_max;
    if (n == 0)
        return 0;
    *out = pick_rows(s, s->rows + s->at, n, false);
    s->at += n;
    return 0;
}

static void rewind_sort(struct op *op)
{
    struct sort_op *s = (struct sort_op *)op;
    drop_rows(s);
    runs_clear(&s->runs);
    s->sorted = false;
}

static void close_sort(struct op *op)
{
    rewind_sort(op);
    arena_done(&((struct sort_op *)op)->keys);
}

static const struct op_vtable sort_vtable = {next_sort, rewind_sort, close_sort};

int op_plan_sort(struct exec *x, const struct plan_sort *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct sort_op), &sort_vtable, out, err);
    if (rc)
        return rc;
    struct sort_op *s = (struct sort_op *)*out;
    s->op.child[0]->drained = true;
    s->plan = plan;
    arena_init(&s->keys, x->env.account);
    s->runs = (struct runs){.x = x,
                            .cols = plan_at(&x->plan->plan, plan->op.cols, struct plan_col),
                            .n_cols = plan->op.n_cols};
    /* All input is computed before the first row leaves: from above nothing can be told apart any
     * more. */
    s->op.pure = true;
    rc = program_open(x, plan->limit, &s->limit, err);
    return rc ? rc : program_open(x, plan->offset, &s->offset, err);
}
