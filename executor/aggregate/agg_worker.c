/* agg_worker.c: decides whether a worker aggregates its rows or only partitions them. */
#include "executor/aggregate/agg_worker.h"

#include "base/config/optimization.h"

/* With more buffered rows for each distinct key than this, a worker returns to its table. */
enum { BUFFERED_ROWS_PER_KEY_MAX = 6, BUFFERED_ROWS_PER_STRING_KEY_MAX = 3 };

void agg_account_settle(struct agg_account *account, struct mem_account *statement)
{
    if (account->charged_bytes == account->own.used_bytes)
        return;
    mem_release(statement, account->charged_bytes);
    account->charged_bytes = account->own.used_bytes;
    mem_charge_always(statement, account->charged_bytes);
}

void agg_account_move_batch(struct agg_account *account, struct batch *batch,
                            struct mem_account *statement)
{
    mem_release(&account->own, batch->arena->total_bytes);
    account->charged_bytes -= batch->arena->total_bytes;
    batch->arena->account = statement;
}

void agg_worker_init(struct agg_worker *worker, const struct agg_spec *spec, struct op *op,
                     struct mem_account *account)
{
    *worker = (struct agg_worker){.mode = AGG_WORKER_TRIAL};
    group_table_init(&worker->table, spec, op, account);
    row_partitions_init(&worker->buffer, account);
}

void agg_worker_clear(struct agg_worker *worker)
{
    group_table_clear(&worker->table);
    row_partitions_clear(&worker->buffer);
    worker->table_row_count = 0;
    memset(worker->registers, 0, sizeof worker->registers);
}

uint64_t agg_worker_bytes(const struct agg_worker *worker)
{
    return group_table_bytes(&worker->table) + worker->buffer.arena.total_bytes;
}

static void count_keys(struct agg_worker *worker, const uint64_t *hashes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint8_t rank = (uint8_t)(__builtin_ctzll(hashes[i] | UINT64_C(1) << 40) + 1);
        uint8_t *highest = &worker->registers[row_partition_of(hashes[i])];
        if (rank > *highest)
            *highest = rank;
    }
}

/* See Flajolet et al., "HyperLogLog". Small counts need no correction here. */
static uint64_t estimate_buffered_keys(const struct agg_worker *worker)
{
    const double bias_correction = 0.715;
    const uint64_t one = UINT64_C(1) << 48;
    uint64_t sum = 0, row_count = worker->buffer.row_count;
    if (!row_count)
        return 0;
    for (uint32_t i = 0; i < ROW_PARTITIONS; i++)
        sum += one >> worker->registers[i];
    double estimate = bias_correction * ROW_PARTITIONS * ROW_PARTITIONS * (double)one / (double)sum;
    return estimate < (double)row_count ? (uint64_t)estimate : row_count;
}

uint64_t agg_worker_group_estimate(const struct agg_worker *worker)
{
    return worker->table.count + estimate_buffered_keys(worker);
}

bool agg_worker_is_reducing(const struct agg_worker *worker)
{
    return worker->table_row_count > (uint64_t)worker->table.count * 3 / 2;
}

static int add_to_table(struct agg_worker *worker, uint32_t input, struct batch *batch,
                        uint64_t *hashes, struct err *err)
{
    worker->table_row_count += batch_count(batch);
    if (group_table_add(&worker->table, input, batch, hashes, err))
        return err->code;
    /* Decide a little before the threshold, at which the arrays of the table would double. */
    int64_t count = (int64_t)worker->table.count + worker->table.count / 8;
    if (worker->mode == AGG_WORKER_TRIAL && count >= OPTIMIZATION(aggregate_partition_groups) &&
        !agg_worker_is_reducing(worker))
        worker->mode = AGG_WORKER_BYPASS;
    return 0;
}

int agg_worker_add(struct agg_worker *worker, uint32_t input, struct batch *batch, struct err *err)
{
    const struct agg_spec *spec = worker->table.spec;
    /* The states to which pointers refer are valid only during this call. */
    if (worker->mode != AGG_WORKER_BYPASS || input == AGG_INPUT_POINTERS)
        return add_to_table(worker, input, batch, NULL, err);
    struct key_rows keys;
    bool has_strings = spec->codec.n_views != 0;
    if (key_rows_of(&spec->codec, batch, spec->key_columns, &keys, err))
        return err->code;
    if (!row_partitions_add(&worker->buffer, input, batch, keys.hashes, has_strings))
        return add_to_table(worker, input, batch, keys.hashes, err);
    count_keys(worker, keys.hashes, keys.n);
    uint64_t ratio = has_strings ? BUFFERED_ROWS_PER_STRING_KEY_MAX : BUFFERED_ROWS_PER_KEY_MAX;
    if (worker->buffer.row_count > ratio * estimate_buffered_keys(worker))
        worker->mode = AGG_WORKER_AGGREGATE;
    return 0;
}
