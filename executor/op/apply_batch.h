/* apply_batch.h: a batched APPLY operator that returns the first row of a scan for each outer row
 * (plan_apply.takes_first). */
#ifndef CAIRN_EXECUTOR_OP_APPLY_BATCH_H
#define CAIRN_EXECUTOR_OP_APPLY_BATCH_H

#include "executor/exec_int.h"

int apply_first_open(struct exec *x, const struct plan_apply *plan, struct op **out,
                     struct err *err) MUST_CHECK;

#endif
