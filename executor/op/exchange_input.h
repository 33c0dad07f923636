/* exchange_input.h: the operator through which a fragment reads a broadcast or a shuffle. */
#ifndef CAIRN_EXECUTOR_OP_EXCHANGE_INPUT_H
#define CAIRN_EXECUTOR_OP_EXCHANGE_INPUT_H

#include "executor/exec_int.h"

MUST_CHECK int exchange_input_create(struct exec *x, const struct plan_exchange *plan,
                                     struct op **out, struct err *err);

#endif
