/* expected_rows.h: lets a consumer that stops early, such as LIMIT or EXISTS, tell its input so.
 * Scans and lookup joins then start with small batches. */
#ifndef CAIRN_EXECUTOR_EXPECTED_ROWS_H
#define CAIRN_EXECUTOR_EXPECTED_ROWS_H

#include "executor/exec_int.h"

/* Announces that about `rows` rows of `op` are wanted, where 0 means many. If `suffice` is set, the
 * consumer will not ask for more. */
void op_expect_rows(struct op *op, uint32_t rows, bool suffice);
/* Announces that the first row of `op` will probably decide an EXISTS. */
void op_expect_first_match(struct op *op);

#endif
