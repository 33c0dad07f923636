/* aggregate.h: tells whether an aggregation can run inside a parallel pipeline.
 *
 * If it groups by the first key column of the pipeline's scan, and no value of that column is
 * divided between morsels, each morsel has complete groups. A worker then aggregates one morsel at
 * a time in a small table and passes the results on. Nothing is merged or kept.
 */
#ifndef CAIRN_EXECUTOR_OP_AGGREGATE_H
#define CAIRN_EXECUTOR_OP_AGGREGATE_H

#include <stdbool.h>

struct op;

/* Returns whether the aggregation `op` has many groups, can run in a worker, and groups by the
 * first key column of `scan`, whose rows stream into it. */
bool aggregate_follows_key(struct op *op, const struct op *scan);

#endif
