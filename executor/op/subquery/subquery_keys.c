/* subquery_keys.c: restricts the read of a subquery's cache to the keys of some outer rows. */
#include "executor/op/subquery/subquery_keys.h"

#include <assert.h>

#include "base/runtime/compute.h"
#include "executor/op/scan.h"

void subquery_keys_init(struct subquery_keys *keys, struct exec *x, const uint32_t *columns,
                        const uint32_t *types, uint32_t count)
{
    *keys = (struct subquery_keys){.count = count,
                                   .columns = columns,
                                   .types = types,
                                   .filters = op_alloc(x, count * sizeof *keys->filters),
                                   .account = x->env.account};
}

void subquery_keys_clear(struct subquery_keys *keys)
{
    for (uint32_t k = 0; k < keys->count; k++)
        key_filter_done(&keys->filters[k], keys->account);
}

/* Returns about how many rows a filter on the key column `k` would test, or 0 if there is none. */
static double estimate_tested_rows(const struct subquery_keys *keys, struct op *all, uint32_t k)
{
    return key_filter_suits(keys->types[k]) ? key_filter_estimate_tests(all, keys->columns[k]) : 0;
}

bool subquery_keys_may_filter(const struct subquery_keys *keys, struct op *all)
{
    for (uint32_t k = 0; k < keys->count; k++)
        if (estimate_tested_rows(keys, all, k) > 0)
            return true;
    return false;
}

static void add_filter(void *filter, struct op *scan, uint32_t column)
{
    scan_add_filter(scan, column, filter);
}

void subquery_keys_filter(struct subquery_keys *keys, struct op *all, const struct batch *values)
{
    assert(!values->sel && values->n_cols == keys->count);
    for (uint32_t k = 0; k < keys->count; k++) {
        struct key_filter *filter = &keys->filters[k];
        struct vec column = values->cols[k];
        double rows = estimate_tested_rows(keys, all, k);
        assert(!filter->kind && column.form == VEC_FLAT);

        column.n = values->n_rows;
        if (rows > 0)
            key_filter_init(filter, &column, rows, keys->account);
        if (filter->kind)
            key_filter_visit_targets(all, keys->columns[k], add_filter, filter);
    }
}

static bool has_null(const struct batch *values, uint32_t row)
{
    for (uint32_t k = 0; k < values->n_cols; k++)
        if (vec_is_null(&values->cols[k], row))
            return true;
    return false;
}

bool subquery_keys_cover(const struct subquery_keys *keys, const struct batch *values, uint32_t row)
{
    for (uint32_t k = 0; k < keys->count; k++) {
        if (!keys->filters[k].kind)
            continue;

        struct datum key = vec_datum(&values->cols[k], row);
        if (!key_filter_admits(&keys->filters[k], &key))
            return has_null(values, row);
    }
    return true;
}

/* Keys whose hashes share a bit count once, which loses a few percent in a full batch. */
struct subquery_key_counts subquery_keys_count(const struct subquery_keys *keys,
                                               const struct batch *values)
{
    enum { BITS = 16 * BATCH_ROWS };
    uint64_t *seen = arena_array(values->arena, uint64_t, BITS / 64);
    uint64_t *hashes = arena_array(values->arena, uint64_t, values->n_rows);
    keys_hash(values->cols, values->n_cols, values->n_rows, hashes);

    struct subquery_key_counts counts = {0};
    for (uint32_t row = 0; row < values->n_rows; row++) {
        uint32_t bit = (uint32_t)(hashes[row] % BITS);
        if (bit_get(seen, bit) || has_null(values, row))
            continue;
        bit_set(seen, bit);
        counts.all++;
        counts.uncovered += !subquery_keys_cover(keys, values, row);
    }
    compute_tick(values->n_rows / 32);
    return counts;
}
