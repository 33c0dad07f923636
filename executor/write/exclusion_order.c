/* exclusion_order.c: compares the old keys of updated rows with the new keys of earlier rows. */
#include "executor/write/exclusion_order.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/write/index_ops.h"

enum { BATCH_COST = 32 };

/* Sets *conflicts if one row of `from` conflicts with any of the first `count` rows of `taken`. */
static int compare_keys(struct target *t, uint32_t index, const struct index_input *from,
                        uint32_t row, const struct batch *taken, uint32_t count, bool *conflicts,
                        struct err *err)
{
    struct batch *pairs = batch_for(t->x, 2 * taken->n_cols);
    uint32_t seen;
    pairs->n_rows = count;
    for (uint32_t k = 0; k < taken->n_cols; k++) {
        struct datum value = vec_datum(&from->exprs[k], row);
        vec_const(&pairs->cols[k], &value, count, pairs->arena);
        pairs->cols[taken->n_cols + k] = taken->cols[k];
        pairs->cols[taken->n_cols + k].n = count;
    }
    int rc = program_filter(t->x, &t->indexes[index].exclusion->conflict, pairs, count, &seen, err);
    *conflicts = pairs->n_sel > 0;
    batch_destroy(pairs);
    return rc ? rc : compute_check(1, err);
}

int exclusion_order_flag(struct exclusion_order *order, struct target *t, uint32_t index,
                         struct batch *old, struct batch *new_rows, bool *is_in_way,
                         struct err *err)
{
    const bool *pick = index_pick_changed(t, index, old, new_rows, old->arena);
    struct batch_list *taken = &order->taken;
    uint32_t former_count = taken->n, earlier_count = 0;
    uint64_t former_bytes = taken->bytes, cost_max = OPTIMIZATION(capture_exclusion_cost);
    struct index_input from, to;
    if (target_compute(t, index, old, pick, &from, old->arena, err) ||
        target_compute(t, index, new_rows, pick, &to, old->arena, err))
        return err->code;
    struct batch keys = {.n_rows = new_rows->n_rows,
                         .n_cols = t->indexes[index].exclusion->plan->keys.n,
                         .cols = to.exprs,
                         .sel = to.rows,
                         .n_sel = to.n,
                         .arena = old->arena};
    if (to.n && order->cost < cost_max && batch_list_add(t->x, taken, &keys, "UPDATE", err))
        return err->code;
    order->cost += taken->bytes - former_bytes;
    order->has_freed_key = from.n > 0;
    for (uint32_t i = 0; i < from.n; i++) {
        uint32_t row = from.rows[i];
        while (earlier_count < to.n && to.rows[earlier_count] < row)
            earlier_count++;
        is_in_way[row] |= order->cost >= cost_max;
        for (uint32_t b = 0; !is_in_way[row] && b < taken->n; b++) {
            uint32_t count = b < former_count ? taken->batches[b]->n_rows : earlier_count;
            order->cost += BATCH_COST + count;
            if (count &&
                compare_keys(t, index, &from, row, taken->batches[b], count, &is_in_way[row], err))
                return err->code;
        }
    }
    return 0;
}

void exclusion_order_reset(struct exclusion_order *order)
{
    batch_list_clear(&order->taken);
    order->cost = 0;
}
