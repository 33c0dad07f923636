/* agg_summary.h: computes count(*), min and max of a scan without reading most of its blocks.
 *
 * The scan replaces whole blocks by rows with their bounds (storage/kv_scan_summary.h), which min
 * and max take like any other rows. The rows that it left out are added to the counts at the end.
 */
#ifndef CAIRN_EXECUTOR_OP_AGG_SUMMARY_H
#define CAIRN_EXECUTOR_OP_AGG_SUMMARY_H

#include "executor/aggregate/hash_agg.h"
#include "executor/exec_int.h"

struct agg_summary {
    _Atomic uint64_t omitted_rows; /* The scan and its parallel workers add to it. */
};

/* Allows summaries if the aggregation `op` and its input suit them. `summary` must not move. */
void agg_summary_open(struct agg_summary *summary, struct op *op);
/* Adds the omitted rows to the counts of the only stage, after the input has ended. */
MUST_CHECK int agg_summary_finish(struct agg_summary *summary, struct hash_agg *agg,
                                  struct err *err);

#endif
