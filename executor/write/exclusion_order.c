/* exclusion_order.c: compares the old keys of updated rows with the new keys of the others. */
#include "executor/write/exclusion_order.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/write/index_ops.h"

enum { BATCH_COST = 32, BYTE_COST = 2 };

static int keep_keys(struct target *t, uint32_t index, const struct index_input *in,
                     const struct batch *rows, uint64_t first_row, struct batch_list *list,
                     struct err *err)
{
    uint32_t width = t->indexes[index].exclusion->plan->keys.n;
    if (!in->n)
        return 0;
    struct batch keys = {.n_rows = rows->n_rows,
                         .n_cols = width + 1,
                         .cols = arena_array(rows->arena, struct vec, width + 1),
                         .sel = in->rows,
                         .n_sel = in->n,
                         .arena = rows->arena};
    memcpy(keys.cols, in->exprs, width * sizeof *keys.cols);
    vec_alloc(&keys.cols[width], PHYS_INT64, rows->n_rows, rows->arena);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        ((uint64_t *)keys.cols[width].data)[i] = first_row + i;
    return batch_list_add(t->x, list, &keys, "UPDATE", err);
}

/* Returns the comparisons to make plus the memory in use. */
static uint64_t find_cost(const struct exclusion_order *order)
{
    return order->freed.rows * (order->taken.rows + (uint64_t)BATCH_COST * order->taken.n) +
           BYTE_COST * (order->freed.bytes + order->taken.bytes);
}

int exclusion_order_add(struct exclusion_order *order, struct target *t, uint32_t index,
                        struct batch *old, struct batch *new_rows, struct update_order *rows,
                        struct err *err)
{
    const bool *pick = index_pick_changed(t, index, old, new_rows, old->arena);
    struct index_input from, to;
    if (target_compute(t, index, old, pick, &from, old->arena, err) ||
        target_compute(t, index, new_rows, pick, &to, old->arena, err))
        return err->code;
    order->has_freed_key = from.n > 0;
    if (find_cost(order) < (uint64_t)OPTIMIZATION(capture_exclusion_cost)) {
        int rc = keep_keys(t, index, &from, old, rows->row_count, &order->freed, err);
        return rc ? rc : keep_keys(t, index, &to, old, rows->row_count, &order->taken, err);
    }
    for (uint32_t i = 0; i < from.n; i++)
        update_order_split(rows, rows->row_count + from.rows[i], UPDATE_SPLIT);
    for (uint32_t i = 0; order->freed.n && i < to.n; i++)
        update_order_split(rows, rows->row_count + to.rows[i], UPDATE_SPLIT);
    return 0;
}

static uint64_t number_of(const struct batch *keys, uint32_t row)
{
    return (uint64_t)vec_datum(&keys->cols[keys->n_cols - 1], row).u.i64;
}

/* Compares one row of `freed` with all rows of `taken`. */
static int compare_keys(struct target *t, uint32_t index, const struct batch *freed, uint32_t row,
                        const struct batch *taken, struct update_order *rows, struct err *err)
{
    uint32_t width = taken->n_cols - 1, count = taken->n_rows, seen;
    struct batch *pairs = batch_for(t->x, 2 * width);
    pairs->n_rows = count;
    for (uint32_t k = 0; k < width; k++) {
        struct datum value = vec_datum(&freed->cols[k], row);
        vec_const(&pairs->cols[k], &value, count, pairs->arena);
        pairs->cols[width + k] = taken->cols[k];
    }
    int rc = program_filter(t->x, &t->indexes[index].exclusion->conflict, pairs, count, &seen, err);
    for (uint32_t i = 0; !rc && i < pairs->n_sel; i++)
        update_order_depend(rows, number_of(taken, batch_row(pairs, i)), number_of(freed, row));
    batch_destroy(pairs);
    return rc ? rc : compute_check(1, err);
}

int exclusion_order_finish(const struct exclusion_order *order, struct target *t, uint32_t index,
                           struct update_order *rows, struct err *err)
{
    for (uint32_t f = 0; f < order->freed.n; f++) {
        const struct batch *freed = order->freed.batches[f];
        for (uint32_t row = 0; row < freed->n_rows; row++)
            for (uint32_t b = 0; b < order->taken.n; b++)
                if (compare_keys(t, index, freed, row, order->taken.batches[b], rows, err))
                    return err->code;
    }
    return 0;
}

void exclusion_order_reset(struct exclusion_order *order)
{
    batch_list_clear(&order->freed);
    batch_list_clear(&order->taken);
}
