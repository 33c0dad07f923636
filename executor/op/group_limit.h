/* group_limit.h: a LIMIT that counts the rows of each outer row of a PLAN_SUB_GROUPED separately
 * (plan_limit.per_group). The last column has the outer row's number. The rows of different outer
 * rows may come in any order. */
#ifndef CAIRN_EXECUTOR_OP_GROUP_LIMIT_H
#define CAIRN_EXECUTOR_OP_GROUP_LIMIT_H

#include "executor/exec_int.h"

int group_limit_open(struct exec *x, const struct plan_limit *plan, struct op **out,
                     struct err *err) MUST_CHECK;

#endif
