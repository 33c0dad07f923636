/* sort.c: SORT, of all rows, of the first N, or of the first N of each partition of a window.
 *
 * ../sorter.h does the sorting. Rows with equal keys keep their order, except in a small input of a
 * window (sort_peers.h). Most rows that cannot be among the first N are dropped beforehand by one
 * of their keys (topn_threshold.h).
 */
#include "executor/op/sort.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/expected_rows.h"
#include "executor/op/scan.h"
#include "executor/op/sort_peers.h"
#include "executor/op/topn_collated.h"
#include "executor/op/topn_threshold.h"
#include "executor/rows/row_key.h"
#include "executor/sorter.h"

struct sort_op {
    struct op op;
    struct program limit, offset, rank_max;
    const struct plan_window *window; /* The window that reads the rows, or NULL. */
    struct sorter sorter;
    struct topn_threshold bar;
    struct topn_partitions *partitions; /* The thresholds for rank_max, or NULL. */
    struct arena arena;                 /* It is reset by a rewind. */
    bool is_sorted;

    struct plan_list presorted; /* The keys by which the input of an incremental sort is ordered. */
    struct batch *rest;         /* The rows that were read beyond the current piece, or NULL. */
    uint32_t batch_rows;        /* The size of the last request for input, or 0 before the first. */
};

static int learn_keep(struct sort_op *s, struct err *err)
{
    struct program *parts[2] = {&s->limit, &s->offset};
    struct arena scratch;
    int rc = 0;
    s->sorter.keep = 0;
    if (!s->limit.exec)
        return 0;
    arena_init(&scratch, NULL);
    for (int i = 0; rc == 0 && i < 2; i++) {
        struct datum v = {.null = true};
        if (parts[i]->exec)
            rc = program_scalar(s->op.x, parts[i], &scratch, &v, err);
        if (i == 0 && (v.null || v.u.i64 < 0)) {
            s->sorter.keep = 0;
            break;
        }
        s->sorter.keep += v.null || v.u.i64 < 0 ? 0 : (uint64_t)v.u.i64;
    }
    arena_done(&scratch);
    if (s->sorter.keep > UINT32_MAX) /* drivers say "all" by the greatest number they know */
        s->sorter.keep = 0;
    return rc;
}

static int open_partitions(struct sort_op *s, struct err *err)
{
    struct datum rank;
    if (!s->rank_max.exec)
        return 0;
    if (program_scalar(s->op.x, &s->rank_max, &s->arena, &rank, err))
        return err->code;
    if (!rank.null && rank.u.i64 > 0)
        s->partitions = topn_partitions_create(s->sorter.keys.items, s->window->partition.n,
                                               (uint64_t)rank.u.i64, s->op.x->env.account);
    return 0;
}

/* Sorts at most SORT_PEERS_MAX rows in memory so that peers are in PostgreSQL's order. */
static int order_peers(struct sort_op *s, struct err *err)
{
    struct sorter *sorter = &s->sorter;
    uint32_t n = sorter->rows.n;
    struct bytes_view *keys = arena_array(&s->arena, struct bytes_view, n + 1);
    struct key_ref *refs = arena_array(&s->arena, struct key_ref, n + 1);
    struct buf bytes = compute_buf();
    for (uint32_t i = 0; i < n && !compute_over(1); i++) {
        buf_reset(&bytes);
        for (uint32_t k = 0; k < sorter->keys.count; k++) {
            const struct plan_sort_key *key = &sorter->keys.items[k];
            struct datum value = vec_datum(&sorter->rows.cols[key->column].values, i);
            type_key_append(&bytes, key->type_oid, key->desc, key->nulls_first, &value);
        }
        struct datum whole = datum_bytes(bytes.data, (uint32_t)bytes.len);
        keys[i] = compute_copy_datum(&whole, &s->arena).u.bytes;
        refs[i].row = i;
    }
    buf_done(&bytes);
    if (sort_peers(refs, n, keys, err))
        return err->code;
    sorter->order = (struct row_order){mem_zalloc(n + 1, sizeof(uint64_t)), UINT32_MAX};
    for (uint32_t i = 0; i < n; i++)
        sorter->order.words[i] = refs[i].row;
    sorter->peak_bytes = row_store_bytes(&sorter->rows) + s->arena.total_bytes;
    return 0;
}

static int read_input(struct sort_op *s, struct err *err)
{
    for (uint64_t row_count = 0;;) {
        struct batch *b;
        int rc = op_next(s->op.child[0], BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        /* The first rows are all kept, so that dropping rows never changes the order of peers. */
        if (s->partitions && row_count > SORT_PEERS_MAX)
            rc = topn_partitions_apply(s->partitions, b, err);
        else
            topn_threshold_apply(&s->bar, b);
        row_count += batch_count(b);
        if (!rc)
            rc = sorter_add(&s->sorter, b, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
}

static int fill_sort(struct sort_op *s, struct err *err)
{
    struct sorter *sorter = &s->sorter;
    if (learn_keep(s, err) || open_partitions(s, err))
        return err->code;
    topn_threshold_init(&s->bar, sorter->keys.items, sorter->keep, &s->arena);
    s->bar.is_only_key = sorter->keys.count == 1;
    scan_expect_top_rows(s->op.child[0], &s->bar);
    project_expect_top_rows(s->op.child[0], sorter->keys.items, sorter->keep);
    int rc = read_input(s, err);
    topn_partitions_destroy(s->partitions);
    s->partitions = NULL;
    if (rc)
        return rc;
    bool shows_peers = s->window && !sorter->runs && sorter->rows.n <= SORT_PEERS_MAX;
    rc = shows_peers ? order_peers(s, err) : sorter_finish(sorter, err);
    s->op.actual.memory_bytes = sorter->peak_bytes;
    s->op.actual.spilled_bytes += sorter->spilled_bytes;
    s->is_sorted = rc == 0;
    return rc;
}

static int next_sort(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct sort_op *s = (struct sort_op *)op;
    if ((!s->is_sorted && fill_sort(s, err)) || sorter_next(&s->sorter, rows_max, out, err))
        return err->code;
    if (!*out) /* The operators above may need the memory. */
        sorter_clear(&s->sorter);
    return 0;
}

/* Returns how many leading rows of `b` belong to the piece that ends with the key `last`. If `last`
 * is empty, the piece starts here and takes about half of the batch. */
static uint32_t count_piece_rows(const struct sort_op *s, struct batch *b, struct buf *last)
{
    const struct plan *plan = &s->op.x->plan->plan;
    uint32_t low = 0, high = batch_count(b);
    struct buf key = {0};
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    if (!last->len) {
        low = (high + 1) / 2;
        row_key_make(plan, s->presorted, b, batch_row(b, low - 1), last);
    }
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        row_key_make(plan, s->presorted, b, batch_row(b, middle), &key);
        if (key.len == last->len && memcmp(key.data, last->data, key.len) == 0)
            low = middle + 1;
        else
            high = middle;
    }
    buf_done(&key);
    return low;
}

/* Reads a batch that is twice as long as the one before. */
static int read_more(struct sort_op *s, struct batch **out, struct err *err)
{
    uint32_t rows = 2 * (s->batch_rows ? s->batch_rows : s->op.rows_expected);
    if (!s->batch_rows)
        op_expect_rows(s->op.child[0], rows, false);
    s->batch_rows = rows && rows < BATCH_ROWS ? rows : BATCH_ROWS;
    return op_next(s->op.child[0], s->batch_rows, out, err);
}

static int sort_piece(struct sort_op *s, struct err *err)
{
    struct batch *b = s->rest;
    struct buf last = {0};
    int rc = 0;
    for (s->rest = NULL; !rc && !s->rest; b = NULL) {
        rc = b ? 0 : read_more(s, &b, err);
        if (rc || !b)
            break;
        uint32_t count = count_piece_rows(s, b, &last);
        if (count < batch_count(b))
            s->rest = batch_slice(s->op.x, b, count, batch_count(b) - count);
        batch_cut(b, count);
        rc = sorter_add(&s->sorter, b, err);
        batch_destroy(b);
    }
    buf_done(&last);
    if (rc || sorter_finish(&s->sorter, err))
        return err->code;
    if (s->op.actual.memory_bytes < s->sorter.peak_bytes)
        s->op.actual.memory_bytes = s->sorter.peak_bytes;
    s->op.actual.spilled_bytes += s->sorter.spilled_bytes;
    s->is_sorted = true;
    return 0;
}

static int next_incremental(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct sort_op *s = (struct sort_op *)op;
    do {
        if ((!s->is_sorted && sort_piece(s, err)) || sorter_next(&s->sorter, rows_max, out, err))
            return err->code;
        if (*out)
            return 0;
        sorter_clear(&s->sorter);
        s->is_sorted = !s->rest;
    } while (s->rest);
    return 0;
}

static void rewind_sort(struct op *op)
{
    struct sort_op *s = (struct sort_op *)op;
    if (s->sorter.x)
        sorter_clear(&s->sorter);
    arena_reset(&s->arena);
    s->is_sorted = false;
    batch_destroy(s->rest);
    s->rest = NULL;
    s->batch_rows = 0;
}

static void close_sort(struct op *op)
{
    rewind_sort(op);
    arena_done(&((struct sort_op *)op)->arena);
}

static const struct op_vtable sort_vtable = {next_sort, rewind_sort, close_sort};
static const struct op_vtable incremental_vtable = {next_incremental, rewind_sort, close_sort};

void sort_incrementally(struct op *op, uint32_t key_count)
{
    struct sort_op *s = (struct sort_op *)op;
    assert(op->vt == &sort_vtable && key_count < s->sorter.keys.count);
    s->presorted = ((const struct plan_sort *)op->plan)->keys;
    s->presorted.n = key_count;
    op->vt = &incremental_vtable;
    op->pure = op->child[0]->pure;
    op->child[0]->drained = false;
}

int sort_feeds_window(struct op *op, const struct plan_window *window, struct err *err)
{
    if (op->vt != &sort_vtable)
        return 0;
    struct sort_op *s = (struct sort_op *)op;
    s->window = window;
    if (bug_if(window->rank_max && s->sorter.keys.count <= window->partition.n, err))
        return err->code;
    return program_open(op->x, window->rank_max, &s->rank_max, err);
}

struct sorter *sort_rows_in_memory(struct op *op)
{
    if (op->vt != &sort_vtable)
        return NULL;
    struct sort_op *s = (struct sort_op *)op;
    return s->is_sorted && !s->sorter.runs && !s->sorter.keep ? &s->sorter : NULL;
}

int op_plan_sort(struct exec *x, const struct plan_sort *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct sort_op), &sort_vtable, out, err);
    if (rc)
        return rc;
    struct sort_op *s = (struct sort_op *)*out;
    s->op.child[0]->drained = true;
    sorter_init(&s->sorter, x, plan->op.n_cols,
                sort_keys_of(&x->plan->plan, plan->keys, &x->arena));
    arena_init(&s->arena, x->env.account);
    /* All input is computed before the first row leaves, so no later row can fail. */
    s->op.pure = true;
    rc = program_open(x, plan->limit, &s->limit, err);
    return rc ? rc : program_open(x, plan->offset, &s->offset, err);
}
