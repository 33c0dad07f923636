/* row_ops.h: what other operators can ask of a LIMIT or a PROJECT. */
#ifndef CAIRN_EXECUTOR_OP_ROW_OPS_H
#define CAIRN_EXECUTOR_OP_ROW_OPS_H

#include "executor/exec_int.h"

/* Returns the least number of rows that the LIMIT `op` will still read if it is asked for `wanted`
 * rows. UINT64_MAX stands for all rows. */
uint64_t op_limit_count_wanted(const struct op *op, uint64_t wanted);

/* Computes the columns of the PROJECT `op` for a batch that the caller has read in place of its
 * child. `cols` must have room for them. */
MUST_CHECK int project_batch(struct op *op, struct batch *b, struct vec *cols, struct err *err);

#endif
