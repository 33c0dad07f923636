/* agg_merge.h: computes the results of an aggregation partition by partition, on all cores.
 *
 * For each hash partition, a task merges the groups and aggregates the buffered rows of all workers
 * in one table, which is small enough for the processor's cache, and computes the results. The
 * tasks run in rounds when the consumer needs rows, so only a few partitions are in memory at once.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_MERGE_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_MERGE_H

#include "executor/aggregate/agg_worker.h"

struct agg_merger;

/* The workers must not change until the merger is destroyed. */
struct agg_merger *agg_merger_create(struct agg_worker *const *workers, uint32_t worker_count);
/* Does nothing for NULL. */
void agg_merger_destroy(struct agg_merger *merger);
/* Returns the estimated memory that the merger needs for one partition. */
uint64_t agg_merger_partition_bytes(struct agg_worker *const *workers, uint32_t worker_count);
/* Returns the next batch as group_table_results does, or NULL at the end. The addresses of states
 * in it are valid until the next call. */
MUST_CHECK int agg_merger_next(struct agg_merger *merger, struct batch **out, struct err *err);

#endif
