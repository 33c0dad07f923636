/* in_set.c: a set of rows that answers IN with SQL's rules for nulls. */
#include "executor/in_set.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/batch_store.h"
#include "executor/rows/key_table.h"
#include "executor/sorted_set.h"

struct in_set {
    struct exec *x;
    struct arena arena;    /* It holds the description of the keys. */
    struct sort_keys keys; /* There are none until the first row is added. */
    uint32_t *columns;
    struct key_codec codec;
    struct key_table table;
    struct sorted_set *overflow; /* The rows without nulls that the table had no room for. */
    bool has_null;
    /* With several columns, a null on either side makes a row match partially. Finding such
     * matches takes a scan, so the rows without and with nulls are listed here. */
    struct batch_store *whole_rows, *partial_rows;
};

struct in_set *in_set_create(struct exec *x)
{
    struct in_set *set = mem_zalloc(1, sizeof *set);
    set->x = x;
    arena_init(&set->arena, x->env.account);
    return set;
}

void in_set_close(struct in_set *set)
{
    if (!set)
        return;
    if (set->keys.count)
        key_table_clear(&set->table);
    sorted_set_destroy(set->overflow);
    batch_store_destroy(set->x->env.task, set->whole_rows);
    batch_store_destroy(set->x->env.task, set->partial_rows);
    arena_done(&set->arena);
    free(set);
}

/* Canonical values are equal if their bits are, so each column counts as a plain type. */
static int open_table(struct in_set *set, const struct batch *first, struct err *err)
{
    static const uint32_t plain_types[PHYS_KIND_COUNT] = {[PHYS_BOOL] = TYPE_BOOL,
                                                          [PHYS_INT16] = TYPE_INT2,
                                                          [PHYS_INT32] = TYPE_INT4,
                                                          [PHYS_INT64] = TYPE_INT8,
                                                          [PHYS_BYTES] = TYPE_BYTEA};
    struct exec *x = set->x;
    uint32_t count = first->n_cols, *types = arena_array(&set->arena, uint32_t, count);
    struct plan_sort_key *keys = arena_array(&set->arena, struct plan_sort_key, count);
    set->columns = arena_array(&set->arena, uint32_t, count);
    for (uint32_t k = 0; k < count; k++) {
        set->columns[k] = keys[k].column = (uint16_t)k;
        types[k] = keys[k].type_oid = plain_types[first->cols[k].kind];
        if (bug_if(!types[k], err))
            return err->code;
    }
    set->keys = (struct sort_keys){keys, count};
    key_codec_init(&set->codec, types, count, true, &set->arena);
    key_table_init(&set->table, &set->codec, x->env.account);
    if (count > 1) {
        set->whole_rows = batch_store_create(x->env.account, x->env.spill);
        set->partial_rows = batch_store_create(x->env.account, x->env.spill);
    }
    return 0;
}

static bool has_null(const struct batch *keys, uint32_t row)
{
    for (uint32_t k = 0; k < keys->n_cols; k++)
        if (vec_is_null(&keys->cols[k], row))
            return true;
    return false;
}

/* Returns a view of the live rows with nulls, or of those without. */
static struct batch select_by_nulls(const struct batch *keys, bool wants_nulls)
{
    struct batch view = *keys;
    uint16_t *sel = arena_alloc(keys->arena, (batch_count(keys) + 1) * sizeof *sel);
    view.sel = sel;
    view.n_sel = 0;
    for (uint32_t i = 0; i < batch_count(keys); i++) {
        sel[view.n_sel] = (uint16_t)batch_row(keys, i);
        view.n_sel += has_null(keys, batch_row(keys, i)) == wants_nulls;
    }
    return view;
}

/* Selects the rows of a dense batch that are not in the hash table. */
static int select_absent(struct in_set *set, struct batch *keys, struct err *err)
{
    uint32_t *entries = arena_alloc(keys->arena, keys->n_rows * sizeof *entries), count = 0;
    uint16_t *sel = arena_alloc(keys->arena, keys->n_rows * sizeof *sel);
    struct key_rows encoded;
    if (key_rows_of(&set->codec, keys, set->columns, &encoded, err))
        return err->code;
    key_table_find(&set->table, &encoded, entries);
    for (uint32_t row = 0; row < keys->n_rows; row++) {
        sel[count] = (uint16_t)row;
        count += entries[row] == KEY_NONE;
    }
    keys->sel = sel;
    keys->n_sel = count;
    return 0;
}

int in_set_add(struct in_set *set, struct batch *keys, struct err *err)
{
    struct task *task = set->x->env.task;
    if ((!set->keys.count && open_table(set, keys, err)) ||
        (set->overflow ? select_absent(set, keys, err)
                       : key_table_keep_new(&set->table, keys, set->columns, err)))
        return err->code;
    struct batch whole = select_by_nulls(keys, false), partial = select_by_nulls(keys, true);
    set->has_null |= partial.n_sel > 0;
    if (set->whole_rows && (batch_store_add(task, set->whole_rows, &whole, err) ||
                            batch_store_add(task, set->partial_rows, &partial, err)))
        return err->code;
    if (set->overflow)
        return sorted_set_add(set->overflow, &whole, err);
    uint64_t growth = set->table.n + BATCH_ROWS > set->table.cap ? set->table.charged_bytes : 0;
    if (spill_wanted(set->x, key_table_bytes(&set->table), growth))
        set->overflow = sorted_set_create(set->x, set->keys);
    return 0;
}

int in_set_finish(struct in_set *set, uint64_t *spilled_bytes, struct err *err)
{
    if (!set->overflow)
        return 0;
    if (sorted_set_finish(set->overflow, spilled_bytes, err))
        return err->code;
    return mem_is_over(set->x->env.account) ? exec_no_memory(set->x, "a hashed subquery", err) : 0;
}

/* Returns whether a row of `stored` equals the key in every column in which neither is null. */
static bool matches_partially(const struct batch *stored, const struct batch *keys, uint32_t row)
{
    for (uint32_t i = 0; i < stored->n_rows && !compute_over(1); i++) {
        uint32_t k = 0;
        while (k < keys->n_cols &&
               (vec_is_null(&keys->cols[k], row) || vec_is_null(&stored->cols[k], i) ||
                keys_equal(&keys->cols[k], row, &stored->cols[k], i, 1, false)))
            k++;
        if (k == keys->n_cols)
            return true;
    }
    return false;
}

/* Changes IN_FALSE to IN_NULL for the live rows that partially match a row of the store. */
static int find_partial_matches(struct in_set *set, struct batch_store *store,
                                const struct batch *keys, uint8_t *results, struct err *err)
{
    struct batch_reader reader = {0};
    uint32_t open_count = 0;
    int rc = 0;
    for (uint32_t i = 0; i < batch_count(keys); i++)
        open_count += results[batch_row(keys, i)] == IN_FALSE;
    for (uint64_t position = 0; open_count && position < batch_store_rows(store);) {
        struct batch *stored;
        rc = batch_store_read(set->x->env.task, store, &reader, position, BATCH_ROWS, &stored, err);
        if (rc)
            break;
        for (uint32_t i = 0; i < batch_count(keys); i++) {
            uint32_t row = batch_row(keys, i);
            if (results[row] == IN_FALSE && matches_partially(stored, keys, row)) {
                results[row] = IN_NULL;
                open_count--;
            }
        }
        position += stored->n_rows;
        batch_destroy(stored);
    }
    batch_reader_done(&reader);
    return rc ? rc : compute_check(1, err);
}

int in_set_test(struct in_set *set, struct batch *keys, uint8_t *results, struct err *err)
{
    if (!set->keys.count || !keys->n_rows) {
        memset(results, IN_FALSE, keys->n_rows);
        return 0;
    }
    if (select_absent(set, keys, err))
        return err->code;
    for (uint32_t row = 0; row < keys->n_rows; row++)
        results[row] = has_null(keys, row) ? IN_NULL : IN_TRUE;
    bool *is_found = arena_array(keys->arena, bool, keys->n_rows);
    struct batch whole = select_by_nulls(keys, false);
    if (set->overflow && sorted_set_find(set->overflow, &whole, is_found, err))
        return err->code;
    for (uint32_t i = 0; i < keys->n_sel; i++) {
        uint32_t row = keys->sel[i];
        bool is_null = keys->n_cols == 1 && (set->has_null || results[row] == IN_NULL);
        results[row] = is_found[row] ? IN_TRUE : is_null ? IN_NULL : IN_FALSE;
    }
    if (keys->n_cols == 1)
        return compute_check(1, err);
    struct batch partial = select_by_nulls(keys, true);
    if (find_partial_matches(set, set->partial_rows, keys, results, err))
        return err->code;
    return find_partial_matches(set, set->whole_rows, &partial, results, err);
}
