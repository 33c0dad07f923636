/* hash_agg.c: keeps a hash aggregation within its memory, and chooses how its workers merge. */
#include "executor/aggregate/hash_agg.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/aggregate/agg_files.h"
#include "executor/aggregate/agg_merge.h"
#include "executor/exec_int.h"
#include "executor/parallel_spill.h"

static_assert((int)SPILL_PARTS_LOG2 <= (int)ROW_PARTITION_BITS, "a partition goes to one file");

void hash_agg_init(struct hash_agg *agg, struct op *op, uint32_t peer_count)
{
    agg->op = op;
    agg->peer_count = peer_count;
    agg_worker_init(&agg->local, &agg->spec, op, op->x->env.account);
    agg->local_pointer = &agg->local;
    agg->workers = &agg->local_pointer;
    agg->worker_count = 1;
}

void hash_agg_set_workers(struct hash_agg *agg, uint32_t count)
{
    if (agg->worker_count == count)
        return;
    agg->workers = mem_zalloc(count, sizeof(struct agg_worker *));
    agg->workers[0] = &agg->local;
    agg->worker_count = count;
    for (uint32_t i = 1; i < count; i++) {
        struct agg_worker *worker = agg->workers[i] = mem_zalloc_apart(sizeof *worker);
        agg_worker_init(worker, &agg->spec, agg->op, &worker->account.own);
    }
}

static void clear_worker(struct hash_agg *agg, struct agg_worker *worker)
{
    agg_worker_clear(worker);
    agg_account_settle(&worker->account, agg->op->x->env.account);
}

static void clear_groups(struct hash_agg *agg)
{
    agg_merger_destroy(agg->merger);
    agg->merger = NULL;
    agg->draining = NULL;
    for (uint32_t i = 0; i < agg->worker_count; i++)
        clear_worker(agg, agg->workers[i]);
    agg->is_frozen = false;
    agg->next_group = 0;
}

void hash_agg_clear(struct hash_agg *agg)
{
    clear_groups(agg);
    agg_files_destroy(agg->readers);
    agg->readers = NULL;
    spill_parts_drop(&agg->files);
    for (uint32_t i = 1; i < agg->worker_count; i++)
        free(agg->workers[i]);
    if (agg->worker_count > 1)
        free(agg->workers);
    agg->workers = &agg->local_pointer;
    agg->worker_count = 1;
    agg->local.mode = AGG_WORKER_TRIAL;
    agg->has_flushed = agg->has_input_ended = false;
}

/* ---- input ---- */

/* Returns true if the rows of a group may be divided among tables, buffers and files. */
static bool may_divide_groups(const struct hash_agg *agg)
{
    return agg->spec.functions->may_combine && agg->spec.key_count && !agg->spec.keeps_order &&
           !agg->has_input_ended;
}

/* Returns a view of a batch with its input number as an additional column. */
static struct batch tag_batch(uint32_t input, const struct batch *batch)
{
    struct datum tag = {.kind = PHYS_INT16, .dec_scale = -1, .u.i16 = (int16_t)input};
    struct batch tagged = *batch;
    tagged.cols = arena_array(batch->arena, struct vec, ++tagged.n_cols);
    memcpy(tagged.cols, batch->cols, batch->n_cols * sizeof *batch->cols);
    vec_const(&tagged.cols[batch->n_cols], &tag, batch->n_rows, batch->arena);
    return tagged;
}

/* Writes `count` rows to the files. `rows` has their positions among the live rows, or is NULL
 * for all of them. */
static int spill_rows(struct hash_agg *agg, uint32_t input, const struct batch *batch,
                      const uint64_t *hashes, const uint16_t *rows, uint32_t count, struct err *err)
{
    struct batch tagged = tag_batch(input, batch);
    if (spill_parts_put(&agg->files, agg->op->x, &tagged, hashes, rows, count, err))
        return err->code;
    return compute_check(1 + count / 16, err);
}

static int add_to_frozen(struct hash_agg *agg, uint32_t input, struct batch *batch, struct err *err)
{
    uint32_t live = batch_count(batch), found_count = 0, missing_count = 0;
    uint32_t *groups = arena_alloc(batch->arena, live * sizeof *groups);
    uint16_t *found = arena_alloc(batch->arena, live * sizeof *found);
    uint16_t *missing = arena_alloc(batch->arena, live * sizeof *missing);
    struct key_rows keys;
    if (bug_if(input == AGG_INPUT_POINTERS, err) ||
        key_rows_of(&agg->spec.codec, batch, agg->spec.key_columns, &keys, err))
        return err->code;
    key_table_find(&agg->local.table.keys, &keys, groups);
    for (uint32_t i = 0; i < live; i++) {
        if (groups[i] == KEY_NONE) {
            missing[missing_count++] = (uint16_t)i;
        } else {
            groups[found_count] = groups[i];
            found[found_count++] = (uint16_t)batch_row(batch, i);
        }
    }
    if (missing_count && spill_rows(agg, input, batch, keys.hashes, missing, missing_count, err))
        return err->code;
    struct batch view = batch_view(batch, found, found_count);
    return found_count ? group_table_update(&agg->local.table, input, &view, groups, err) : 0;
}

int hash_agg_add(struct hash_agg *agg, uint32_t worker, uint32_t input, struct batch *batch,
                 struct err *err)
{
    if (agg->is_frozen)
        return add_to_frozen(agg, input, batch, err);
    if (may_divide_groups(agg))
        return agg_worker_add(agg->workers[worker], input, batch, err);
    return group_table_add(&agg->workers[worker]->table, input, batch, NULL, err);
}

/* ---- memory ---- */

uint64_t hash_agg_worker_demand(const struct hash_agg *agg, uint32_t worker)
{
    return agg_worker_bytes(agg->workers[worker]) +
           group_table_growth(&agg->workers[worker]->table);
}

uint64_t hash_agg_bytes(const struct hash_agg *agg)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < agg->worker_count; i++)
        bytes += agg_worker_bytes(agg->workers[i]);
    return bytes;
}

/* Returns the additional memory that the next batches and the final merge may need. */
static uint64_t expected_growth(const struct hash_agg *agg)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < agg->worker_count; i++)
        bytes += group_table_growth(&agg->workers[i]->table);
    if (agg->worker_count > 1 || agg->local.buffer.row_count)
        bytes += agg_merger_partition_bytes(agg->workers, agg->worker_count);
    return bytes;
}

bool hash_agg_is_full(const struct hash_agg *agg)
{
    const struct exec *x = agg->op->x;
    if (!agg->spec.is_partial || !agg->spec.key_count)
        return false;
    /* The final aggregation may use the same account, and it needs as much memory again. */
    uint64_t bytes = hash_agg_bytes(agg), more = bytes + expected_growth(agg);
    return bytes > (uint64_t)OPTIMIZATION(partial_aggregate_bytes) ||
           more > mem_room(x->env.account) || spill_wanted(x, bytes, more);
}

static int put_groups(void *ctx, uint32_t chunk, struct spill_buffer *buffer, struct err *err)
{
    /* The copy keeps this core from using the table's memory account. */
    struct group_table table = *(const struct group_table *)ctx;
    arena_init(&table.arena, NULL);
    uint32_t first = chunk * BATCH_ROWS;
    uint32_t count = table.count - first < BATCH_ROWS ? table.count - first : BATCH_ROWS;
    struct batch *batch = group_table_serialize(&table, first, count);
    struct batch tagged = tag_batch(AGG_INPUT_SERIALIZED, batch);
    spill_buffer_put(buffer, &tagged,
                     key_table_rows(&table.keys, first, count, batch->arena).hashes);
    batch_destroy(batch);
    arena_done(&table.arena);
    return 0;
}

static int put_buffered_rows(void *ctx, uint32_t chunk, struct spill_buffer *buffer,
                             struct err *err)
{
    /* Consecutive chunks go to different files, so that all cores have one to write. */
    uint32_t partition = chunk % SPILL_PARTS * (ROW_PARTITIONS / SPILL_PARTS) + chunk / SPILL_PARTS;
    struct row_partition_reader reader = row_partitions_reader(ctx, partition);
    for (struct batch *batch; (batch = row_partitions_read(&reader, NULL));) {
        /* Only the highest bits of a hash select the file. */
        uint64_t *hashes = arena_alloc(batch->arena, batch->n_rows * sizeof *hashes);
        for (uint32_t i = 0; i < batch->n_rows; i++)
            hashes[i] = (uint64_t)partition << (64 - ROW_PARTITION_BITS);
        struct batch tagged = tag_batch(reader.tag, batch);
        spill_buffer_put(buffer, &tagged, hashes);
        batch_destroy(batch);
    }
    return 0;
}

static int write_worker(struct hash_agg *agg, struct agg_worker *worker, struct err *err)
{
    struct spill_chunks groups = {.count = (worker->table.count + BATCH_ROWS - 1) / BATCH_ROWS,
                                  .row_count = worker->table.count,
                                  .size_bytes = group_table_bytes(&worker->table),
                                  .put = put_groups,
                                  .ctx = &worker->table};
    struct spill_chunks rows = {.count = ROW_PARTITIONS,
                                .row_count = worker->buffer.row_count,
                                .size_bytes = worker->buffer.arena.total_bytes,
                                .put = put_buffered_rows,
                                .ctx = &worker->buffer};
    if (parallel_spill_chunks(&agg->files, agg->op->x, &groups, err))
        return err->code;
    return parallel_spill_chunks(&agg->files, agg->op->x, &rows, err);
}

/* Moves the groups and the buffered rows of all workers to the files. */
static int flush_workers(struct hash_agg *agg, struct err *err)
{
    agg->has_flushed = true;
    for (uint32_t i = 0; i < agg->worker_count; i++) {
        struct agg_worker *worker = agg->workers[i];
        if (write_worker(agg, worker, err))
            return err->code;
        /* Rows are cheaper to write than the same number of serialized states. */
        if (worker->table.count && !agg_worker_is_reducing(worker) &&
            OPTIMIZATION(aggregate_partition_groups) != OPTIMIZATION_NEVER)
            worker->mode = AGG_WORKER_BYPASS;
        clear_worker(agg, worker);
    }
    return 0;
}

/* Returns true if much of the table consists of collected values, and its groups may move to the
 * files. The rows of a function with ORDER BY are in a sorter, and cannot follow them. */
static bool should_evict(const struct hash_agg *agg)
{
    const struct agg_functions *functions = agg->spec.functions;
    const struct group_table *table = &agg->local.table;
    return functions->has_collector && !functions->has_order && !agg->spec.keeps_order &&
           table->count > 1 && table->arena.total_bytes > group_table_bytes(table) / 4;
}

/* Empties a frozen table. Each state is later merged into a new one, which restores it exactly. */
static int evict_groups(struct hash_agg *agg, struct err *err)
{
    struct group_table *table = &agg->local.table;
    uint32_t step = group_table_batch_groups(table);
    for (uint32_t first = 0; first < table->count; first += step) {
        uint32_t count = table->count - first < step ? table->count - first : step;
        struct batch *batch = group_table_serialize(table, first, count);
        struct key_rows keys = key_table_rows(&table->keys, first, count, batch->arena);
        int rc = spill_rows(agg, AGG_INPUT_SERIALIZED, batch, keys.hashes, NULL, count, err);
        batch_destroy(batch);
        if (rc)
            return rc;
    }
    clear_worker(agg, &agg->local);
    return 0;
}

/* When debug_optimizations forces spilling, dividing every file again would make a file for almost
 * every group. Among small tables, only the last file of each level is divided. */
static bool skips_forced_spill(const struct hash_agg *agg, uint64_t bytes)
{
    enum { SMALL_BYTES = 1 << 20 };
    return OPTIMIZATION(operator_memory_bytes) < OPTIMIZATION_NEVER &&
           (agg->files.n || (agg->parent && agg->parent->files.n)) && bytes < SMALL_BYTES;
}

int hash_agg_limit_memory(struct hash_agg *agg, struct err *err)
{
    struct exec *x = agg->op->x;
    for (uint32_t i = 1; i < agg->worker_count; i++)
        agg_account_settle(&agg->workers[i]->account, x->env.account);
    uint64_t bytes = hash_agg_bytes(agg);
    if (bytes > agg->op->actual.memory_bytes)
        agg->op->actual.memory_bytes = bytes;
    /* Small operators never spill. The aggregations of one operator share that allowance. */
    if (!bytes || !agg->spec.key_count || agg->spec.is_partial || skips_forced_spill(agg, bytes) ||
        !spill_wanted(x, bytes * (1 + agg->peer_count / 4), expected_growth(agg)))
        return 0;
    if (may_divide_groups(agg))
        return flush_workers(agg, err);
    agg->is_frozen = agg->files.now.level < SPILL_LEVEL_MAX;
    return agg->is_frozen && should_evict(agg) ? evict_groups(agg, err) : 0;
}

/* ---- results ---- */

/* Merging by partition moves all groups instead of those of the other workers. With two workers,
 * that is twice the work on twice the cores, so it is chosen only to save memory. */
static bool needs_partitioned_merge(const struct hash_agg *agg)
{
    int64_t other_groups = 0;
    for (uint32_t i = 0; i < agg->worker_count; i++) {
        if (agg->workers[i]->buffer.row_count)
            return true;
        other_groups += i ? agg->workers[i]->table.count : 0;
    }
    if (!agg->spec.key_count || !other_groups)
        return false;
    uint64_t bytes = hash_agg_bytes(agg);
    return (agg->worker_count > 2 && other_groups >= OPTIMIZATION(aggregate_partition_groups)) ||
           bytes > mem_room(agg->op->x->env.account) / 2 ||
           spill_wanted(agg->op->x, bytes, bytes / 2);
}

static int merge_into_local(struct hash_agg *agg, struct agg_worker *worker, struct err *err)
{
    enum { STEP = 512 };
    uint32_t groups[STEP];
    for (uint32_t next = 0; next < worker->table.count;) {
        uint32_t count = 0;
        while (count < STEP && next < worker->table.count)
            groups[count++] = next++;
        if (group_table_merge(&agg->local.table, &worker->table, groups, count, err))
            return err->code;
    }
    clear_worker(agg, worker);
    return 0;
}

static int end_input(struct hash_agg *agg, struct err *err)
{
    agg->has_input_ended = true;
    if (agg->has_flushed && flush_workers(agg, err))
        return err->code;
    agg->op->actual.spilled_bytes += spill_parts_end(&agg->files, false);
    if (agg->has_flushed)
        agg->readers = agg_files_create(agg);
    if (!agg->spec.key_count)
        group_table_add_total(&agg->local.table);
    if (needs_partitioned_merge(agg)) {
        agg->merger = agg_merger_create(agg->workers, agg->worker_count);
        return 0;
    }
    /* The groups of the last worker need not enter the table, because nothing is merged later. */
    uint32_t count = agg->worker_count;
    if (count > 1 && agg->spec.key_count)
        agg->draining = &agg->workers[--count]->table;
    for (uint32_t i = 1; i < count; i++)
        if (merge_into_local(agg, agg->workers[i], err))
            return err->code;
    return 0;
}

/* Returns the next results of groups that only the last worker has. At their end, *out stays NULL
 * and all other groups of that worker have been merged. */
static int drain_last_worker(struct hash_agg *agg, struct batch **out, struct err *err)
{
    while (agg->next_group < agg->draining->count) {
        uint32_t first = agg->next_group, left = agg->draining->count - first;
        uint32_t count = left < BATCH_ROWS ? left : BATCH_ROWS;
        agg->next_group += count;
        int rc = group_table_drain(&agg->local.table, agg->draining, first, count, out, err);
        if (rc || *out)
            return rc;
    }
    clear_worker(agg, agg->workers[agg->worker_count - 1]);
    agg->draining = NULL;
    agg->next_group = 0;
    return 0;
}

/* A reader's share of the memory only decides when it spills. The statement's limit applies. */
static bool exceeds_limit(const struct hash_agg *agg)
{
    const struct mem_account *own = agg->op->x->env.account;
    if (!agg->parent)
        return mem_is_over(own);
    const struct mem_account *statement = agg->parent->op->x->env.account;
    return statement && statement->limit_bytes && own->used_bytes > statement->limit_bytes;
}

static int aggregate_file(struct hash_agg *agg, struct err *err)
{
    for (;;) {
        struct batch *batch;
        if (spill_next(agg->files.now.file, &batch, err))
            return err->code;
        if (!batch)
            break;
        uint16_t input = (uint16_t)vec_datum(&batch->cols[--batch->n_cols], 0).u.i16;
        int rc = hash_agg_add(agg, 0, input, batch, err);
        batch_destroy(batch);
        if (rc || hash_agg_limit_memory(agg, err))
            return err->code;
        if (exceeds_limit(agg))
            return exec_no_memory(agg->op->x, "aggregation", err);
    }
    agg->op->actual.spilled_bytes += spill_parts_end(&agg->files, false);
    return 0;
}

int hash_agg_next(struct hash_agg *agg, uint32_t rows_wanted, struct batch **out, struct err *err)
{
    *out = NULL;
    if (!agg->has_input_ended && end_input(agg, err))
        return err->code;
    if (agg->readers)
        return agg_files_next(agg->readers, out, err);
    if (agg->merger)
        return agg_merger_next(agg->merger, out, err);
    int rc = agg->draining ? drain_last_worker(agg, out, err) : 0;
    if (rc || *out)
        return rc;
    while (agg->next_group == agg->local.table.count) {
        if (!agg->files.now.file && !spill_parts_next(&agg->files))
            return 0;
        clear_groups(agg);
        if (aggregate_file(agg, err))
            return err->code;
    }
    uint32_t fitting = group_table_batch_groups(&agg->local.table);
    if (agg->spec.functions->has_collector && rows_wanted > fitting)
        rows_wanted = fitting;
    if (group_table_results(&agg->local.table, agg->next_group, rows_wanted, out, err))
        return err->code;
    agg->next_group += (*out)->n_rows;
    return 0;
}
