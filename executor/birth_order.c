/* birth_order.c: collects the batches of an operator, and sorts their rows. */
#include "executor/birth_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/rows/row_store.h"

enum { COLLECTED_BYTES_MAX = 1 << 20, WIDE_ROW_BYTES = 1024 };

/* ---- sorting ---- */

struct place {
    uint32_t run; /* The number of the row's run of ties. */
    uint32_t row;
    int64_t birth;
};

static int compare_places(const void *left, const void *right)
{
    const struct place *a = left;
    const struct place *b = right;
    if (a->run != b->run)
        return a->run < b->run ? -1 : 1;
    if (a->birth != b->birth)
        return a->birth < b->birth ? -1 : 1;
    return (a->row > b->row) - (a->row < b->row);
}

/* A serial key can take the place of the birth. The null of an outer join has no neighbor. */
static int64_t get_birth(const struct vec *births, uint32_t row)
{
    struct datum value = vec_datum(births, row);
    if (value.null)
        return 0;
    if (value.kind == PHYS_INT64)
        return value.u.i64;
    return value.kind == PHYS_INT32 ? value.u.i32 : value.u.i16;
}

/* Values that are equal in another form only start a new run, which keeps the order. */
static bool is_same_value(const struct vec *column, uint32_t a, uint32_t b)
{
    struct datum x = vec_datum(column, a);
    struct datum y = vec_datum(column, b);
    if (x.null || y.null)
        return x.null == y.null;
    if (x.kind == PHYS_BYTES)
        return view_equal(&x.u.bytes, &y.u.bytes);
    return memcmp(&x.u, &y.u, phys_width[x.kind]) == 0;
}

static bool are_tied(const struct batch *rows, const uint32_t *ties, uint32_t tie_count, uint32_t a,
                     uint32_t b)
{
    for (uint32_t i = 0; i < tie_count; i++)
        if (!is_same_value(&rows->cols[ties[i]], a, b))
            return false;
    return true;
}

void birth_order_sort(struct batch *rows, uint32_t column, const uint32_t *ties, uint32_t tie_count)
{
    uint32_t count = batch_count(rows);
    const struct vec *births = &rows->cols[column];
    struct place *places = arena_alloc(rows->arena, count * sizeof *places);
    bool is_sorted = true;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = batch_row(rows, i);
        uint32_t run =
            i ? places[i - 1].run + !are_tied(rows, ties, tie_count, places[i - 1].row, row) : 0;
        places[i] = (struct place){run, row, get_birth(births, row)};
        is_sorted &= !i || compare_places(&places[i - 1], &places[i]) < 0;
    }
    if (is_sorted)
        return;

    qsort(places, count, sizeof *places, compare_places);
    uint32_t *order = arena_alloc(rows->arena, count * sizeof *order);
    for (uint32_t i = 0; i < count; i++)
        order[i] = places[i].row;

    for (uint32_t c = 0; c < rows->n_cols; c++) {
        struct vec sorted;
        vec_flatten(&rows->cols[c], rows->sel, rows->n_sel, rows->arena);
        vec_gather(&sorted, &rows->cols[c], order, count, false, rows->arena);
        rows->cols[c] = sorted;
    }
    rows->n_rows = count;
    rows->sel = NULL;
    rows->n_sel = 0;
    compute_tick(count);
}

/* ---- collecting ---- */

/* Returns the next batch that has rows. It is NULL at the end, and before a deferred error. */
static int read_rows(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    for (;;) {
        *out = NULL;
        if (op->ended || op->failed)
            return 0;

        int rc = op->vt->next(op, rows_max, out, err);
        if (!rc && (!*out || batch_count(*out))) {
            op->ended |= !*out && !op->failed;
            return 0;
        }

        batch_destroy(*out);
        *out = NULL;
        if (rc || compute_check(1, err) || task_check(op->x->env.task, err))
            return err->code;
    }
}

/* Appends the following rows to *rows, and leaves the first batch that does not fit in
 * op->read_ahead. Most scans have one batch, which is not copied. */
static int collect(struct op *op, uint32_t rows_max, struct batch **rows, struct err *err)
{
    struct row_store store;
    struct batch *next = NULL;
    uint32_t count = batch_count(*rows);
    int rc = 0;
    while (!(rc = read_rows(op, rows_max, &next, err)) && next) {
        size_t size_bytes = *rows ? (*rows)->arena->total_bytes : row_store_bytes(&store);
        count += batch_count(next);
        if (count > op->plan->by_birth.rows_max || size_bytes > COLLECTED_BYTES_MAX) {
            op->read_ahead = next;
            break;
        }

        if (*rows) {
            row_store_init(&store, (*rows)->n_cols, op->x->env.account);
            row_store_add(&store, *rows, NULL);
            batch_destroy(*rows);
            *rows = NULL;
        }
        row_store_add(&store, next, NULL);
        batch_destroy(next);
    }

    if (!*rows) {
        *rows = row_store_batch(&store, 0, (uint32_t)store.n, true, op->x->env.account);
        row_store_clear(&store);
    }
    return rc;
}

int birth_order_next(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    const struct plan_birth_order *order = &op->plan->by_birth;
    bool is_first = !op->has_read_ahead && !op->follows_settings;
    op->has_read_ahead = true;
    if (is_first && op->plan->work.width < WIDE_ROW_BYTES)
        rows_max = BATCH_ROWS;

    int rc = read_rows(op, rows_max, out, err);
    if (rc || !*out)
        return rc;

    if (is_first && batch_count(*out) <= order->rows_max) {
        rc = collect(op, rows_max, out, err);
        if (!rc && !op->read_ahead && batch_count(*out) > 1)
            birth_order_sort(*out, order->column,
                             order->ties.n ? plan_at(&op->x->plan->plan, order->ties.at, uint32_t)
                                           : NULL,
                             order->ties.n);
    }

    (*out)->n_cols = op->plan->n_cols;
    if (op->read_ahead)
        op->read_ahead->n_cols = op->plan->n_cols;
    return rc;
}
