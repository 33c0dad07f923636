/* agg_merge.c: merges the tables and buffers of an aggregation's workers by hash partition. */
#include "executor/aggregate/agg_merge.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/parallel_tasks.h"

/* A round gives each core partitions of about this size, so that starting it is worth its cost. */
enum { ROUND_BYTES_PER_CORE = 2 * 1024 * 1024 };

/* The numbers of a table's groups, sorted by partition. */
struct group_index {
    uint32_t *groups;
    uint32_t starts[ROW_PARTITIONS + 1];
};

/* One partition of the current round. */
struct merged_partition {
    struct agg_account account;
    struct group_table table;
    struct batch **results;
    uint32_t result_count, next_result;
};

struct agg_merger {
    struct exec *x;
    struct arena arena;
    struct agg_worker *const *workers;
    uint32_t worker_count, core_count;
    struct group_index *indexes; /* One entry per worker. */
    struct merged_partition *round;
    uint32_t round_size; /* The number of partitions in a round. It divides ROW_PARTITIONS. */
    uint32_t current;    /* The entry of `round` whose results are being returned. */
    uint32_t next_partition;
    uint32_t expected_groups; /* The number of groups in an earlier partition. */
};

static uint64_t estimate_groups(struct agg_worker *const *workers, uint32_t worker_count)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < worker_count; i++)
        count += agg_worker_group_estimate(workers[i]);
    return count;
}

uint64_t agg_merger_partition_bytes(struct agg_worker *const *workers, uint32_t worker_count)
{
    const struct agg_spec *spec = workers[0]->table.spec;
    uint64_t group_bytes = spec->functions->state_bytes + 8 * (spec->codec.n_words + 2);
    /* The arrays may be half empty, and the results are another copy. */
    uint64_t bytes = 3 * group_bytes * estimate_groups(workers, worker_count);
    for (uint32_t i = 0; i < worker_count; i++)
        bytes += agg_worker_bytes(workers[i]);
    return bytes / ROW_PARTITIONS + 1;
}

static uint32_t choose_round_size(const struct agg_merger *merger)
{
    uint64_t bytes = agg_merger_partition_bytes(merger->workers, merger->worker_count);
    uint64_t wanted = merger->core_count * (1 + ROUND_BYTES_PER_CORE / bytes);
    uint64_t fitting = mem_room(merger->x->env.account) / 4 / bytes;
    uint32_t size = 1;
    while (merger->core_count > 1 && size < ROW_PARTITIONS && size < wanted && size < fitting / 2)
        size *= 2;
    return size;
}

struct agg_merger *agg_merger_create(struct agg_worker *const *workers, uint32_t worker_count)
{
    const struct group_table *first = &workers[0]->table;
    struct agg_merger *merger = mem_zalloc(1, sizeof *merger);
    merger->x = first->op->x;
    merger->workers = workers;
    merger->worker_count = worker_count;
    arena_init(&merger->arena, merger->x->env.account);
    merger->indexes = arena_array(&merger->arena, struct group_index, worker_count);
    for (uint32_t i = 0; i < worker_count; i++)
        merger->indexes[i].groups =
            arena_alloc(&merger->arena, workers[i]->table.count * sizeof(uint32_t));
    merger->core_count =
        parallel_tasks_worker_count(merger->x, estimate_groups(workers, worker_count));
    merger->current = merger->round_size = choose_round_size(merger);
    merger->round = arena_array(&merger->arena, struct merged_partition, merger->round_size);
    for (uint32_t i = 0; i < merger->round_size; i++)
        group_table_init(&merger->round[i].table, first->spec, first->op,
                         &merger->round[i].account.own);
    return merger;
}

static void clear_partition(struct agg_merger *merger, struct merged_partition *partition)
{
    while (partition->next_result < partition->result_count)
        batch_destroy(partition->results[partition->next_result++]);
    partition->next_result = partition->result_count = 0;
    group_table_clear(&partition->table);
    agg_account_settle(&partition->account, merger->x->env.account);
}

void agg_merger_destroy(struct agg_merger *merger)
{
    if (!merger)
        return;
    for (uint32_t i = 0; i < merger->round_size; i++)
        clear_partition(merger, &merger->round[i]);
    arena_done(&merger->arena);
    free(merger);
}

/* Sorts the groups of one worker's table by partition, with a counting sort. */
static int index_groups(void *ctx, uint32_t worker, uint32_t core, struct err *err)
{
    struct agg_merger *merger = ctx;
    const struct key_table *keys = &merger->workers[worker]->table.keys;
    struct group_index *index = &merger->indexes[worker];
    uint32_t next[ROW_PARTITIONS] = {0};
    uint8_t *partitions = mem_alloc(keys->n);
    for (uint32_t group = 0; group < keys->n; group++) {
        partitions[group] = (uint8_t)row_partition_of(key_table_hash(keys, group));
        next[partitions[group]]++;
        if (group % BATCH_ROWS == 0)
            compute_tick(BATCH_ROWS / 16);
    }
    for (uint32_t p = 0; p < ROW_PARTITIONS; p++) {
        index->starts[p + 1] = index->starts[p] + next[p];
        next[p] = index->starts[p];
    }
    for (uint32_t group = 0; group < keys->n; group++) {
        index->groups[next[partitions[group]]++] = group;
        if (group % BATCH_ROWS == 0)
            compute_tick(BATCH_ROWS / 16);
    }
    free(partitions);
    return 0;
}

static int merge_worker(const struct agg_merger *merger, uint32_t worker, uint32_t partition,
                        struct group_table *table, struct err *err)
{
    const struct agg_worker *source = merger->workers[worker];
    const struct group_index *index = &merger->indexes[worker];
    uint32_t end = index->starts[partition + 1];
    for (uint32_t first = index->starts[partition]; first < end; first += BATCH_ROWS)
        if (group_table_merge(table, &source->table, index->groups + first,
                              end - first < BATCH_ROWS ? end - first : BATCH_ROWS, err))
            return err->code;
    struct row_partition_reader reader = row_partitions_reader(&source->buffer, partition);
    int rc = 0;
    for (struct batch *rows; !rc && (rows = row_partitions_read(&reader, table->arena.account));) {
        rc = group_table_add(table, reader.tag, rows, reader.hashes, err);
        batch_destroy(rows);
    }
    return rc;
}

static int merge_partition(void *ctx, uint32_t index, uint32_t core, struct err *err)
{
    struct agg_merger *merger = ctx;
    struct merged_partition *partition = &merger->round[index];
    struct group_table *table = &partition->table;
    /* The strings of the workers outlive this table, but canonical forms made from them do not. */
    table->keys.borrows_strings = !table->spec->original_count;
    group_table_reserve(table, merger->expected_groups);
    for (uint32_t worker = 0; worker < merger->worker_count; worker++)
        if (merge_worker(merger, worker, merger->next_partition + index, table, err))
            return err->code;
    partition->results = arena_array(&table->arena, struct batch *, table->count / BATCH_ROWS + 1);
    for (uint32_t first = 0; first < table->count; first += BATCH_ROWS) {
        if (group_table_results(table, first, BATCH_ROWS,
                                &partition->results[partition->result_count], err))
            return err->code;
        partition->result_count++;
    }
    return 0;
}

static int run_round(struct agg_merger *merger, struct err *err)
{
    struct exec *x = merger->x;
    if (!merger->next_partition &&
        parallel_tasks_run(x, merger->core_count, merger->worker_count, index_groups, merger, err))
        return err->code;
    int rc =
        parallel_tasks_run(x, merger->core_count, merger->round_size, merge_partition, merger, err);
    for (uint32_t i = 0; i < merger->round_size; i++)
        agg_account_settle(&merger->round[i].account, x->env.account);
    merger->expected_groups = merger->round[0].table.count + merger->round[0].table.count / 8;
    merger->next_partition += merger->round_size;
    merger->current = 0;
    return rc;
}

int agg_merger_next(struct agg_merger *merger, struct batch **out, struct err *err)
{
    *out = NULL;
    while (merger->current < merger->round_size || merger->next_partition < ROW_PARTITIONS) {
        if (merger->current == merger->round_size && run_round(merger, err))
            return err->code;
        struct merged_partition *partition = &merger->round[merger->current];
        if (partition->next_result < partition->result_count) {
            *out = partition->results[partition->next_result++];
            agg_account_move_batch(&partition->account, *out, merger->x->env.account);
            return 0;
        }
        clear_partition(merger, partition);
        merger->current++;
    }
    return 0;
}
