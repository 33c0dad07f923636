/* agg_files.h: aggregates the temporary files of a hash aggregation on all cores.
 *
 * Each core has a reader, which is an aggregation with its own share of the free memory. A reader
 * takes one file at a time, and divides it again if it is too large. The readers run in rounds when
 * the consumer needs rows. In a round, each of them computes results from one table of groups.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_FILES_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_FILES_H

#include "executor/aggregate/hash_agg.h"

/* Prepares to take the waiting files of `agg`. Returns NULL if one core should read them. */
struct agg_files *agg_files_create(struct hash_agg *agg);
/* Does nothing for NULL. */
void agg_files_destroy(struct agg_files *files);
/* Returns the next batch as hash_agg_next does. */
MUST_CHECK int agg_files_next(struct agg_files *files, struct batch **out, struct err *err);

#endif
