/* row_ops.h: what other operators can ask of a FILTER, a LIMIT or a PROJECT. */
#ifndef CAIRN_EXECUTOR_OP_ROW_OPS_H
#define CAIRN_EXECUTOR_OP_ROW_OPS_H

#include "executor/exec_int.h"

/* Returns the least number of rows that the LIMIT `op` will still read if it is asked for `wanted`
 * rows. UINT64_MAX stands for all rows. */
uint64_t op_limit_count_wanted(const struct op *op, uint64_t wanted);

/* Computes the columns of the PROJECT `op` for a batch that the caller has read in place of its
 * child. `cols` must have room for them. */
MUST_CHECK int project_batch(struct op *op, struct batch *b, struct vec *cols, struct err *err);

/* Computes the one-time condition of the FILTER `op` if append_prefetch_may_run allows it. Sets
 * *reads_child if the filter is known to need the rows of its child. */
int filter_decide_early(struct op *op, bool *reads_child, struct err *err) MUST_CHECK;
/* Acts as filter_decide_early for the counts of the LIMIT `op`. */
int op_limit_decide_early(struct op *op, bool *reads_child, struct err *err) MUST_CHECK;

#endif
