/* hash_agg.h: one hash aggregation with its parallel workers and its temporary files.
 *
 * The caller adds batches, calls hash_agg_limit_memory between them, and then reads the results.
 * When memory is short, the aggregation spills in one of two ways:
 *
 * - If states can be combined, all groups and buffered rows move to files by hash, and the workers
 *   continue with empty tables.
 * - Otherwise the table is frozen. It accepts no new groups, and their rows go to the files. All
 *   rows of a group thus reach one state in their original order. States that collect their
 *   input would keep growing, so they move to the files too, ahead of their groups' later rows.
 *
 * Each file is later aggregated on its own, in the first case on any core (agg_files.h). If it is
 * too large, its table is frozen too, and the rest is divided by further bits of the hash. A batch
 * in a file has its input number as an additional column.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_HASH_AGG_H
#define CAIRN_EXECUTOR_AGGREGATE_HASH_AGG_H

#include "executor/aggregate/agg_worker.h"
#include "executor/spill.h"

struct hash_agg {
    struct agg_spec spec;
    struct op *op;
    uint32_t peer_count; /* The number of aggregations that the operator has. */
    /* Worker 0 runs on the statement's core and uses the statement's account. */
    struct agg_worker local, *local_pointer;
    struct agg_worker **workers;
    uint32_t worker_count;
    bool is_frozen, has_flushed, has_input_ended;
    struct spill_parts files;
    struct agg_files *readers;     /* NULL unless several cores read the files. */
    const struct hash_agg *parent; /* For such a reader, the aggregation that wrote the files. */
    struct agg_merger *merger;     /* NULL if the results come from the table of worker 0. */
    const struct group_table *draining; /* The last worker's table while it is read, or NULL. */
    uint32_t next_group;
};

/* The caller initializes `spec` first. The struct must not move afterward. */
void hash_agg_init(struct hash_agg *agg, struct op *op, uint32_t peer_count);
/* Frees all memory and files, and leaves the aggregation ready for new input with one worker. */
void hash_agg_clear(struct hash_agg *agg);
/* Prepares for input from `count` workers. The states must be combinable. */
void hash_agg_set_workers(struct hash_agg *agg, uint32_t count);

/* Adds the live rows of a batch, whose columns may be flattened in place. Different workers may
 * call this function at the same time. */
MUST_CHECK int hash_agg_add(struct hash_agg *agg, uint32_t worker, uint32_t input,
                            struct batch *batch, struct err *err);
/* Returns the memory that a worker may hold after its next batch. */
uint64_t hash_agg_worker_demand(const struct hash_agg *agg, uint32_t worker);

/* The remaining functions run in the statement's fiber while no worker runs. */

uint64_t hash_agg_bytes(const struct hash_agg *agg);
/* Charges the memory of the workers to the statement, and spills if necessary. */
MUST_CHECK int hash_agg_limit_memory(struct hash_agg *agg, struct err *err);
/* Returns true if a partial aggregation, which never spills, should return its groups now. */
bool hash_agg_is_full(const struct hash_agg *agg);
/* Returns the next batch as group_table_results does, or NULL at the end. The first call ends the
 * input. The batch may have more than `rows_wanted` rows. */
MUST_CHECK int hash_agg_next(struct hash_agg *agg, uint32_t rows_wanted, struct batch **out,
                             struct err *err);

#endif
