/* aggregate.h: lets an aggregation drop the groups that a join's key filter has made incomplete.
 *
 * A key filter (../key_filter.h) passes through an aggregation to the scans below it. One of them
 * may ignore the filter or give it up, so a rejected key can keep a part of its rows. The join
 * would discard that group, but an expression on the way could fail on its wrong count or sum.
 * The aggregation therefore applies each such filter to its own result.
 */
#ifndef CAIRN_EXECUTOR_OP_AGGREGATE_H
#define CAIRN_EXECUTOR_OP_AGGREGATE_H

#include "executor/exec_int.h"
#include "executor/key_filter.h"

/* Adds a filter on the grouping column `column` of the AGGREGATE `op`, until its next rewind. */
void aggregate_add_filter(struct op *op, uint32_t column, const struct key_filter *filter);

#endif
