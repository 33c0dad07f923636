/* group_table.c: finds the groups of rows, updates their states and computes their results. */
#include "executor/aggregate/group_table.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/aggregate/agg_sorter.h"
#include "executor/rows/vector.h"
#include "types/func/aggregate/agg_combine.h"

enum {
    FEW_GROUPS = 32,
    /* A batch of results ends once its groups have this many bytes of collected arguments. */
    RESULT_BYTES = 512 * 1024,
};

/* The live rows of a batch with their groups. */
struct grouped_rows {
    struct batch *batch;
    const uint32_t *groups; /* NULL if all rows belong to group 0. */
    uint8_t **states;       /* The states of each row's group, or NULL until they are needed. */
    uint16_t *by_group;     /* The rows sorted by group if there are few groups, or NULL. */
    uint32_t ends[FEW_GROUPS];
};

void group_table_init(struct group_table *table, const struct agg_spec *spec, struct op *op,
                      struct mem_account *account)
{
    *table = (struct group_table){.spec = spec, .op = op};
    key_table_init(&table->keys, &spec->codec, account);
    row_store_init(&table->originals, spec->original_count, account);
    arena_init(&table->arena, account);
}

static size_t states_bytes(const struct group_table *table, uint32_t group_count)
{
    return (size_t)group_count * table->spec->functions->state_bytes;
}

void group_table_clear(struct group_table *table)
{
    for (uint32_t i = 0; table->sorters && i < table->spec->functions->count; i++)
        agg_sorter_destroy(table->sorters[i]);
    key_table_clear(&table->keys);
    row_store_clear(&table->originals);
    free(table->states);
    mem_release(table->arena.account, states_bytes(table, table->capacity));
    arena_done(&table->arena);
    table->sorters = NULL;
    table->states = NULL;
    table->count = table->capacity = 0;
}

uint64_t group_table_bytes(const struct group_table *table)
{
    return key_table_bytes(&table->keys) + row_store_bytes(&table->originals) +
           states_bytes(table, table->capacity) + table->arena.total_bytes;
}

uint64_t group_table_growth(const struct group_table *table)
{
    uint32_t count = table->count + BATCH_ROWS;
    return row_store_growth(&table->originals) +
           (count > table->keys.cap ? table->keys.charged_bytes : 0) +
           (count > table->capacity ? states_bytes(table, table->capacity) : 0);
}

uint32_t group_table_batch_groups(const struct group_table *table)
{
    uint64_t count = 1 + (uint64_t)table->count * RESULT_BYTES / (1 + table->arena.total_bytes);
    return count < BATCH_ROWS ? (uint32_t)count : BATCH_ROWS;
}

/* ---- creating groups ---- */

static void reserve_states(struct group_table *table, uint32_t count)
{
    if (count <= table->capacity)
        return;
    uint32_t capacity = table->capacity ? table->capacity : 1;
    while (capacity < count)
        capacity *= 2;
    mem_charge_always(table->arena.account, states_bytes(table, capacity - table->capacity));
    table->states =
        grow_array(table->states, states_bytes(table, table->count), states_bytes(table, capacity));
    table->capacity = capacity;
}

void group_table_reserve(struct group_table *table, uint32_t count)
{
    key_table_reserve(&table->keys, count - table->count);
    reserve_states(table, count);
}

/* Initializes the states of new groups until the table has `count` groups. */
static void start_groups(struct group_table *table, uint32_t count)
{
    reserve_states(table, count);
    uint8_t *states = table->states + states_bytes(table, table->count);
    size_t total = states_bytes(table, count - table->count), done = states_bytes(table, 1);
    memcpy(states, table->spec->functions->initial_states, done);
    for (; done < total; done *= 2)
        compute_copy(states + done, states, total - done < done ? total - done : done);
    table->count = count;
}

void group_table_add_total(struct group_table *table)
{
    if (!table->count)
        start_groups(table, 1);
}

static void keep_originals(struct group_table *table, struct batch *batch, const uint32_t *groups)
{
    uint32_t live = batch_count(batch), count = 0;
    uint16_t *first_rows = arena_alloc(batch->arena, (live + 1) * sizeof *first_rows);
    for (uint32_t i = 0; i < live; i++) {
        first_rows[count] = (uint16_t)batch_row(batch, i);
        count += groups[i] == table->count + count;
    }
    struct batch view = batch_view(batch, first_rows, count);
    row_store_add(&table->originals, &view, table->spec->original_columns);
}

static int find_groups(struct group_table *table, struct batch *batch, uint64_t *hashes,
                       uint32_t *groups, struct err *err)
{
    const struct agg_spec *spec = table->spec;
    if (table->count > ROW_STORE_ROWS_MAX - BATCH_ROWS) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
        err_detail(err, "An aggregation can hold at most %d groups in memory.", ROW_STORE_ROWS_MAX);
        return err_hint(err, "Lower statement_mem_limit, so that it uses temporary files.");
    }
    if (hashes) {
        struct key_rows keys;
        if (key_rows_encode(&spec->codec, batch, spec->key_columns, &keys, err))
            return err->code;
        keys.hashes = hashes;
        key_table_add(&table->keys, &keys, groups);
    } else if (key_table_add_batch(&table->keys, batch, spec->key_columns, groups, err)) {
        return err->code;
    }
    if (table->keys.n == table->count)
        return 0;
    if (spec->original_count)
        keep_originals(table, batch, groups);
    start_groups(table, table->keys.n);
    return 0;
}

/* ---- updating states ---- */

static uint8_t **list_states(const struct group_table *table, const uint32_t *groups,
                             uint32_t count, struct arena *arena)
{
    uint8_t **states = arena_alloc(arena, count * sizeof *states), *base = table->states;
    size_t size = states_bytes(table, 1);
    for (uint32_t i = 0; i < count; i++)
        states[i] = base + (groups ? groups[i] * size : 0);
    if (size && table->count >= OPTIMIZATION(key_table_prefetch_keys))
        for (uint32_t i = 0; i < count; i++)
            __builtin_prefetch(states[i], 1, 2);
    return states;
}

static uint8_t **row_states(const struct group_table *table, struct grouped_rows *rows)
{
    if (!rows->states)
        rows->states =
            list_states(table, rows->groups, batch_count(rows->batch), rows->batch->arena);
    return rows->states;
}

/* Sorts the rows by group. The rows of each group keep their order. */
static void sort_by_group(struct grouped_rows *rows, uint32_t group_count)
{
    uint32_t live = batch_count(rows->batch), next[FEW_GROUPS] = {0};
    const uint32_t *groups = rows->groups;
    const uint16_t *sel = rows->batch->sel;
    uint16_t *sorted = rows->by_group = arena_alloc(rows->batch->arena, live * sizeof *sorted);
    /* With two sets of counters, adjacent rows of one group do not wait for each other. */
    uint32_t counts[2][FEW_GROUPS] = {{0}};
    for (uint32_t i = 0; i < live; i++)
        counts[i % 2][groups[i]]++;
    for (uint32_t k = 0; k < group_count; k++) {
        next[k] = k ? rows->ends[k - 1] : 0;
        rows->ends[k] = next[k] + counts[0][k] + counts[1][k];
    }
    for (uint32_t i = 0; i < live; i++)
        sorted[next[groups[i]]++] = (uint16_t)(sel ? sel[i] : i);
}

static struct agg_call call_of(struct group_table *table, uint32_t index)
{
    struct agg_call call = table->spec->functions->items[index].call;
    call.arena = &table->arena;
    return call;
}

static struct agg_sorter *sorter_of(struct group_table *table, uint32_t index)
{
    const struct agg_functions *functions = table->spec->functions;
    if (!table->sorters)
        table->sorters = arena_array(&table->arena, struct agg_sorter *, functions->count);
    if (!table->sorters[index])
        table->sorters[index] = agg_sorter_create(table->op, table->spec, index);
    return table->sorters[index];
}

static int step_function(struct group_table *table, uint32_t index, struct grouped_rows *rows,
                         struct err *err)
{
    const struct agg_function *function = &table->spec->functions->items[index];
    struct agg_call call = call_of(table, index);
    struct batch *batch = rows->batch;
    struct vec *payload = batch->cols + table->spec->key_count;
    uint32_t count = batch_count(batch);
    const uint16_t *sel = count == batch->n_rows ? NULL : batch->sel;
    if (function->uses_sorter)
        return agg_sorter_add(sorter_of(table, index), batch, rows->groups, row_states(table, rows),
                              err);
    struct vec *args = arena_array(batch->arena, struct vec, call.n_args + 1);
    for (uint32_t k = 0; k < call.n_args; k++) {
        struct vec *column = &payload[function->arguments[k]];
        if (column->form != VEC_CONST)
            vec_flatten(column, sel, count, batch->arena);
        args[k] = *column;
    }
    uint8_t *state = table->states + function->offset;
    if (!rows->groups)
        return agg_step(&call, args, sel, count, NULL, 0, state, batch->arena, err);
    if (!rows->by_group)
        return agg_step(&call, args, sel, count, row_states(table, rows), function->offset, NULL,
                        batch->arena, err);
    for (uint32_t group = 0, first = 0; group < table->count; first = rows->ends[group++]) {
        /* A step may replace an argument with a vector that has only the rows of its group. */
        for (uint32_t k = 0; k < call.n_args; k++)
            args[k] = payload[function->arguments[k]];
        if (agg_step(&call, args, rows->by_group + first, rows->ends[group] - first, NULL, 0,
                     state + states_bytes(table, group), batch->arena, err))
            return err->code;
    }
    return 0;
}

static int step_filtered(struct group_table *table, uint32_t index, const struct grouped_rows *rows,
                         const struct vec *filter, struct err *err)
{
    struct batch *batch = rows->batch;
    uint32_t live = batch_count(batch), count = 0;
    uint16_t *sel = arena_alloc(batch->arena, live * sizeof *sel);
    uint32_t *groups = rows->groups ? arena_alloc(batch->arena, live * sizeof *groups) : NULL;
    struct vec flags = *filter;
    vec_flatten(&flags, batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(batch, i);
        sel[count] = (uint16_t)row;
        if (groups)
            groups[count] = rows->groups[i];
        count += ((const uint8_t *)flags.data)[row];
    }
    if (!count)
        return 0;
    struct batch view = batch_view(batch, sel, count);
    struct grouped_rows passed = {.batch = &view, .groups = groups};
    return step_function(table, index, &passed, err);
}

static int update_function(struct group_table *table, uint32_t index, uint32_t input,
                           struct grouped_rows *rows, struct err *err)
{
    const struct agg_function *function = &table->spec->functions->items[index];
    struct agg_call call = call_of(table, index);
    struct batch *batch = rows->batch;
    struct vec *payload = batch->cols + table->spec->key_count;
    if (input == AGG_INPUT_POINTERS)
        return agg_combine(&call, row_states(table, rows), payload->data, function->offset,
                           batch->n_rows, err);
    if (input == AGG_INPUT_SERIALIZED) {
        vec_flatten(&payload[index], batch->sel, batch->n_sel, batch->arena);
        return agg_merge(&call, &payload[index], batch->sel, batch_count(batch),
                         row_states(table, rows), function->offset, NULL, err);
    }
    if (input != function->input)
        return 0;
    return function->filter == AGG_NO_FILTER
               ? step_function(table, index, rows, err)
               : step_filtered(table, index, rows, &payload[function->filter], err);
}

int group_table_update(struct group_table *table, uint32_t input, struct batch *batch,
                       const uint32_t *groups, struct err *err)
{
    const struct agg_functions *functions = table->spec->functions;
    struct grouped_rows rows = {.batch = batch, .groups = table->count > 1 ? groups : NULL};
    uint32_t live = batch_count(batch);
    /* Sorting costs more than it saves for a single function. */
    if (rows.groups && input >= AGG_INPUT_ROWS && functions->count > 1 &&
        table->count <= FEW_GROUPS && table->count * OPTIMIZATION(aggregate_by_group_rows) <= live)
        sort_by_group(&rows, table->count);
    for (uint32_t i = 0; i < functions->count; i++)
        if (!functions->items[i].state_owner &&
            (update_function(table, i, input, &rows, err) || compute_check(1 + live / 64, err)))
            return err->code;
    return compute_check(1, err);
}

int group_table_add(struct group_table *table, uint32_t input, struct batch *batch,
                    uint64_t *hashes, struct err *err)
{
    if (!table->spec->key_count) {
        group_table_add_total(table);
        return group_table_update(table, input, batch, NULL, err);
    }
    uint32_t *groups = arena_alloc(batch->arena, batch_count(batch) * sizeof *groups);
    if (find_groups(table, batch, hashes, groups, err))
        return err->code;
    return group_table_update(table, input, batch, groups, err);
}

/* ---- reading groups ---- */

/* Fills the key columns of a batch. Long strings point into the table unless `copy` is set. */
static void read_keys(const struct group_table *table, const uint32_t *groups, bool copy,
                      struct batch *batch)
{
    const struct agg_spec *spec = table->spec;
    for (uint32_t k = 0, original = 0; k < spec->key_count; k++) {
        if (original < spec->original_count && spec->original_columns[original] == k)
            vec_gather(&batch->cols[k], &table->originals.cols[original++].values, groups,
                       batch->n_rows, copy, batch->arena);
        else
            key_table_read(&table->keys, k, groups, batch->n_rows, copy, batch->arena,
                           &batch->cols[k]);
    }
}

static struct vec pointer_column(uint8_t **states, uint32_t count)
{
    return (struct vec){.kind = PHYS_INT64, .dec_scale = -1, .n = count, .data = states};
}

int group_table_merge(struct group_table *table, const struct group_table *source,
                      const uint32_t *groups, uint32_t count, struct err *err)
{
    const struct agg_spec *spec = table->spec;
    struct batch *batch = batch_create(spec->key_count + 1, table->arena.account);
    uint64_t *hashes = NULL;
    batch->n_rows = count;
    read_keys(source, groups, false, batch);
    batch->cols[spec->key_count] =
        pointer_column(list_states(source, groups, count, batch->arena), count);
    if (spec->codec.n_views) {
        hashes = arena_alloc(batch->arena, count * sizeof *hashes);
        for (uint32_t i = 0; i < count; i++)
            hashes[i] = key_table_hash(&source->keys, groups[i]);
    }
    int rc = group_table_add(table, AGG_INPUT_POINTERS, batch, hashes, err);
    batch_destroy(batch);
    return rc;
}

/* Returns a batch with an empty column for each key and each function, and one more column. */
static struct batch *create_result_batch(const struct group_table *table)
{
    return batch_create(table->spec->key_count + table->spec->functions->count + 1,
                        table->arena.account);
}

static uint32_t *list_range(uint32_t first, uint32_t count, struct arena *arena)
{
    uint32_t *groups = arena_alloc(arena, count * sizeof *groups);
    for (uint32_t i = 0; i < count; i++)
        groups[i] = first + i;
    return groups;
}

/* Fills the key columns of a batch, and its last column with the addresses of the states. */
static void read_groups(const struct group_table *table, const uint32_t *groups, uint32_t count,
                        bool copy, struct batch *batch)
{
    batch->n_rows = count;
    read_keys(table, groups, copy, batch);
    batch->cols[batch->n_cols - 1] =
        pointer_column(list_states(table, groups, count, batch->arena), count);
}

static struct batch *read_range(const struct group_table *table, uint32_t first, uint32_t count,
                                bool copy)
{
    struct batch *batch = create_result_batch(table);
    read_groups(table, list_range(first, count, batch->arena), count, copy, batch);
    return batch;
}

static void serialize_states(struct group_table *table, struct batch *batch)
{
    const struct agg_functions *functions = table->spec->functions;
    struct vec *results = batch->cols + table->spec->key_count;
    for (uint32_t i = 0; i < functions->count; i++) {
        struct agg_call call = call_of(table, i);
        agg_serialise(&call, results[functions->count].data, functions->items[i].offset,
                      batch->n_rows, &results[i], batch->arena);
        compute_tick(1 + batch->n_rows / 4);
    }
}

struct batch *group_table_serialize(struct group_table *table, uint32_t first, uint32_t count)
{
    struct batch *batch = read_range(table, first, count, false);
    serialize_states(table, batch);
    batch->n_cols--;
    return batch;
}

static int finalize_states(struct group_table *table, struct batch *batch, struct err *err)
{
    const struct agg_functions *functions = table->spec->functions;
    struct vec *results = batch->cols + table->spec->key_count;
    uint8_t **states = results[functions->count].data;
    for (uint32_t i = 0; i < functions->count; i++) {
        const struct agg_function *function = &functions->items[i];
        struct agg_call call = call_of(table, i);
        uint32_t count = batch->n_rows;
        int rc = 0;
        if (!function->uses_sorter)
            rc = agg_final(&call, states, function->offset, count, &results[i], batch->arena, err);
        else if (!function->state_owner)
            rc = agg_sorter_results(sorter_of(table, i), states, count, results, batch->arena, err);
        if (rc || compute_check(1 + batch->n_rows / 8, err))
            return err->code;
    }
    return 0;
}

/* Limits a batch of results by the size of the sorted arguments, which may all be in them. */
static uint32_t count_sorted_results(const struct group_table *table, uint32_t first,
                                     uint32_t count_max)
{
    const struct agg_functions *functions = table->spec->functions;
    uint32_t count = 0;
    for (uint64_t bytes = 0; count < count_max && bytes < RESULT_BYTES; count++) {
        const uint8_t *states = table->states + states_bytes(table, first + count);
        for (uint32_t i = 0; i < functions->count; i++) {
            const void *state = states + functions->items[i].offset;
            if (functions->items[i].uses_sorter)
                bytes += ((const struct agg_sorted_state *)state)->size_bytes;
        }
    }
    return count;
}

/* Computes the results in a batch that read_groups has filled. A failure destroys the batch. */
static int finish_results(struct group_table *table, struct batch *batch, struct batch **out,
                          struct err *err)
{
    if (table->spec->is_partial)
        serialize_states(table, batch);
    if ((!table->spec->is_partial && finalize_states(table, batch, err)) || compute_check(1, err)) {
        batch_destroy(batch);
        return err->code;
    }
    batch->n_cols -= !table->spec->returns_pointers;
    *out = batch;
    return 0;
}

int group_table_results(struct group_table *table, uint32_t first, uint32_t count_max,
                        struct batch **out, struct err *err)
{
    uint32_t count = table->count - first < count_max ? table->count - first : count_max;
    if (table->spec->functions->has_order)
        count = count_sorted_results(table, first, count);
    return finish_results(table, read_range(table, first, count, true), out, err);
}

int group_table_drain(struct group_table *table, const struct group_table *source, uint32_t first,
                      uint32_t count, struct batch **out, struct err *err)
{
    struct batch *batch = create_result_batch(table);
    uint32_t *targets = arena_alloc(batch->arena, count * sizeof *targets);
    uint32_t *shared = arena_alloc(batch->arena, count * sizeof *shared), shared_count = 0;
    uint32_t *alone = arena_alloc(batch->arena, count * sizeof *alone), alone_count = 0;
    struct key_rows keys = key_table_rows(&source->keys, first, count, batch->arena);
    key_table_find(&table->keys, &keys, targets);
    for (uint32_t i = 0; i < count; i++) {
        bool is_shared = targets[i] != KEY_NONE;
        shared[shared_count] = alone[alone_count] = first + i;
        targets[shared_count] = targets[i];
        shared_count += is_shared;
        alone_count += !is_shared;
    }
    struct vec *payload = &batch->cols[table->spec->key_count];
    batch->n_rows = shared_count;
    *payload =
        pointer_column(list_states(source, shared, shared_count, batch->arena), shared_count);
    int rc = shared_count ? group_table_update(table, AGG_INPUT_POINTERS, batch, targets, err) : 0;
    if (rc || !alone_count) {
        batch_destroy(batch);
        return rc;
    }
    *payload = (struct vec){0};
    read_groups(source, alone, alone_count, true, batch);
    return finish_results(table, batch, out, err);
}
