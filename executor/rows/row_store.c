/* row_store.c: an in-memory columnar row store. */
#include "executor/rows/row_store.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/rows/vector.h"
#include "types/type/numeric/numeric_vec.h"

enum { ROWS_FIRST = 64 }; /* The initial capacity, which fills one word of the validity bitmap. */

void row_store_init(struct row_store *store, uint32_t n_cols, struct mem_account *account)
{
    *store = (struct row_store){.n_cols = n_cols};
    arena_init(&store->bytes, account);
}

void row_store_clear(struct row_store *store)
{
    for (uint32_t c = 0; store->cols && c < store->n_cols; c++) {
        free(store->cols[c].values.data);
        free(store->cols[c].values.valid);
    }
    free(store->cols);
    mem_release(store->bytes.account, store->charged_bytes);
    arena_done(&store->bytes);
    row_store_init(store, store->n_cols, store->bytes.account);
}

uint64_t row_store_bytes(const struct row_store *store)
{
    return store->charged_bytes + store->bytes.total_bytes;
}

uint64_t row_store_growth(const struct row_store *store)
{
    return store->n + BATCH_ROWS > store->cap ? store->charged_bytes : 0;
}

static void charge_columns(struct row_store *store)
{
    uint64_t bytes = 0;
    for (uint32_t c = 0; c < store->n_cols; c++) {
        const struct vec *v = &store->cols[c].values;
        bytes += (uint64_t)store->cap * phys_width[v->kind] + (v->valid ? store->cap / 8 : 0);
    }
    mem_release(store->bytes.account, store->charged_bytes);
    mem_charge_always(store->bytes.account, bytes);
    store->charged_bytes = bytes;
}

/* Grows the columns to hold `n` more rows. The validity bits of the new rows are set in advance, so
 * that adding rows only has to clear the bits of nulls. */
static void make_room(struct row_store *store, uint32_t n)
{
    uint32_t old = store->cap;
    if (!store->cols)
        store->cols = mem_zalloc(store->n_cols + 1, sizeof *store->cols);
    while (store->cap < store->n + n)
        store->cap = store->cap ? store->cap * 2 : ROWS_FIRST;
    for (uint32_t c = 0; store->cap > old && c < store->n_cols; c++) {
        struct vec *v = &store->cols[c].values;
        size_t width = phys_width[v->kind];
        if (v->data)
            v->data = grow_array(v->data, store->n * width, store->cap * width);
        if (!v->valid)
            continue;
        v->valid = grow_array(v->valid, old / 8, store->cap / 8);
        memset(v->valid + old / 64, 0xff, (store->cap - old) / 8);
    }
}

void row_store_reserve(struct row_store *store, uint32_t count)
{
    make_room(store, count - store->n);
    charge_columns(store);
}

static void convert_to_num(struct row_store *store, struct vec *v)
{
    struct bytes_view *views = mem_alloc(store->cap * sizeof *views);
    for (uint32_t first = 0; first < store->n; first += BATCH_ROWS) {
        struct vec part = *v;
        part.n = store->n - first < BATCH_ROWS ? store->n - first : BATCH_ROWS;
        part.data = (char *)v->data + (size_t)first * phys_width[v->kind];
        part.valid = v->valid ? v->valid + first / 64 : NULL;
        numeric_vec_to_num(&part, NULL, part.n, &store->bytes, &part);
        memcpy(views + first, part.data, part.n * sizeof *views);
        compute_tick(part.n);
    }
    free(v->data);
    v->data = views;
    v->kind = PHYS_BYTES;
    v->dec_scale = -1;
}

/* Converts the stored column, the incoming vector or both so that they have the same physical
 * representation. */
static void unify_representation(struct row_store *store, struct stored_column *column,
                                 struct vec *from, const struct batch *b)
{
    struct vec *to = &column->values;
    if (to->kind == from->kind && to->dec_scale == from->dec_scale)
        return;
    if (column->has_value) {
        if (to->kind != PHYS_BYTES)
            convert_to_num(store, to);
        numeric_vec_to_num(from, b->sel, batch_count(b), b->arena, from);
        return;
    }
    free(to->data);
    to->kind = from->kind;
    to->dec_scale = from->dec_scale;
    to->data = mem_zalloc(store->cap, phys_width[to->kind]);
}

static uint32_t add_nulls(struct row_store *store, struct vec *to, const struct vec *from,
                          const struct batch *b)
{
    uint32_t count = 0;
    for (uint32_t i = 0; from->valid && i < batch_count(b); i++) {
        if (bit_get(from->valid, batch_row(b, i)))
            continue;
        if (!to->valid)
            to->valid = alloc_filled(store->cap / 8, 0xff);
        bit_clear(to->valid, store->n + i);
        count++;
    }
    return count;
}

/* Copies the long strings in `views` into the store. A batch can refer to one large value a
 * thousand times, so the copies may exceed the memory limit. Once the statement is certain to fail,
 * the remaining large values are made to point to the last copy, which keeps the pointers valid
 * without using more memory. */
static void copy_values(struct row_store *store, const struct vec *to, struct bytes_view *views,
                        uint32_t n)
{
    enum { LARGE_BYTES = 4096 };
    const struct bytes_view *last = NULL;
    for (uint32_t i = 0; to->valid && i < n; i++)
        if (!bit_get(to->valid, store->n + i))
            views[i] = (struct bytes_view){0};
    if (views_copy_short(views, n, &store->bytes))
        return;
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = {.kind = PHYS_BYTES, .u.bytes = views[i]};
        if (views[i].len > LARGE_BYTES && last && compute_over(0)) {
            views[i] = *last;
        } else if (views[i].len > VIEW_SHORT_BYTES) {
            views[i] = compute_copy_datum(&d, &store->bytes).u.bytes;
            last = &views[i];
        }
    }
}

static void add_column(struct row_store *store, struct stored_column *column, struct vec from,
                       const struct batch *b)
{
    struct vec *to = &column->values;
    uint32_t n = batch_count(b);
    bool has_value = add_nulls(store, to, &from, b) < n;
    if (has_value || !to->data)
        unify_representation(store, column, &from, b);
    column->has_value |= has_value;
    size_t width = phys_width[to->kind];
    void *values = (char *)to->data + store->n * width;
    if (has_value)
        values_select(values, from.data, width, b->sel, n);
    else
        memset(values, 0, n * width);
    if (to->kind == PHYS_BYTES)
        copy_values(store, to, values, n);
    to->n = store->n + n;
    compute_tick(1 + n / (to->kind == PHYS_BYTES ? 8 : 32));
}

void row_store_add(struct row_store *store, struct batch *b, const uint32_t *cols)
{
    make_room(store, batch_count(b));
    for (uint32_t c = 0; c < store->n_cols; c++) {
        struct vec *from = &b->cols[cols ? cols[c] : c];
        vec_flatten(from, b->sel, b->n_sel, b->arena);
        add_column(store, &store->cols[c], *from, b);
    }
    store->n += batch_count(b);
    charge_columns(store);
}

struct batch *row_store_batch(const struct row_store *store, uint32_t first, uint32_t n, bool copy,
                              struct mem_account *account)
{
    struct batch *b = batch_create(store->n_cols, account);
    uint32_t *rows = arena_alloc(b->arena, n * sizeof *rows);
    for (uint32_t i = 0; i < n; i++)
        rows[i] = first + i;
    for (uint32_t c = 0; c < store->n_cols; c++)
        vec_gather(&b->cols[c], &store->cols[c].values, rows, n, copy, b->arena);
    b->n_rows = n;
    return b;
}
