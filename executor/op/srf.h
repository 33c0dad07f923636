/* srf.h: lets a lateral join collect the rows of many runs of a FUNCTION_SCAN in one batch. */
#ifndef CAIRN_EXECUTOR_OP_SRF_H
#define CAIRN_EXECUTOR_OP_SRF_H

#include "executor/exec_int.h"

/* Returns the combined traits of the function and its arguments (enum expr_traits). */
uint32_t function_scan_traits(const struct op *op);
/* Returns an empty batch with the function's columns and room for `rows_max` rows. */
struct batch *function_scan_batch(struct op *op, uint32_t rows_max);
/* Appends the next rows until `b` has `rows_max`, and sets op->ended after the last one. The rows
 * before an error remain in the batch. */
MUST_CHECK int function_scan_append(struct op *op, struct batch *b, uint32_t rows_max,
                                    struct err *err);

#endif
