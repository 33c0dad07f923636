/* agg_worker.h: the share of an aggregation's input that one parallel worker has consumed.
 *
 * A worker starts by aggregating its rows in a group table. If the table becomes large while
 * almost every row starts a group, this only costs cache misses. The worker then bypasses the table
 * and buffers its rows by hash partition, to be aggregated later in small tables (agg_merge.h). It
 * estimates the number of distinct keys among those rows with HyperLogLog, and returns to its table
 * if the keys turn out to repeat often. The buffer is therefore never much larger than the groups.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_WORKER_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_WORKER_H

#include "executor/aggregate/group_table.h"
#include "executor/aggregate/row_partitions.h"

/* The account for memory that is allocated on another core than the statement's. */
struct agg_account {
    struct mem_account own;
    uint64_t charged_bytes; /* The amount that is currently charged to the statement. */
};

/* Charges the account's current use to the statement. No worker may be running. */
void agg_account_settle(struct agg_account *account, struct mem_account *statement);
/* Moves a batch from a settled account to the statement's, which has been charged for it. */
void agg_account_move_batch(struct agg_account *account, struct batch *batch,
                            struct mem_account *statement);

enum agg_worker_mode {
    AGG_WORKER_TRIAL,     /* Rows go to the table as long as it reduces them. */
    AGG_WORKER_BYPASS,    /* Rows go to the buffer. */
    AGG_WORKER_AGGREGATE, /* Rows go to the table, because the keys repeat. */
};

struct agg_worker {
    struct group_table table;
    struct row_partitions buffer;
    struct agg_account account;
    enum agg_worker_mode mode;
    uint64_t table_row_count;          /* The number of rows that the table has consumed. */
    uint8_t registers[ROW_PARTITIONS]; /* The HyperLogLog sketch of the buffer's keys. */
};

void agg_worker_init(struct agg_worker *worker, const struct agg_spec *spec, struct op *op,
                     struct mem_account *account);
/* Frees all groups and rows. The mode does not change. */
void agg_worker_clear(struct agg_worker *worker);
uint64_t agg_worker_bytes(const struct agg_worker *worker);
/* Returns the estimated number of groups in the table and the buffer. */
uint64_t agg_worker_group_estimate(const struct agg_worker *worker);
/* Returns true if the table has consumed clearly more rows than it has groups. */
bool agg_worker_is_reducing(const struct agg_worker *worker);
/* Adds the live rows of a batch to the table or to the buffer. */
MUST_CHECK int agg_worker_add(struct agg_worker *worker, uint32_t input, struct batch *batch,
                              struct err *err);

#endif
