/* nearest_scan.h: the VECTOR_SCAN operator over an index of shapes. */
#ifndef CAIRN_EXECUTOR_OP_SCAN_NEAREST_SCAN_H
#define CAIRN_EXECUTOR_OP_SCAN_NEAREST_SCAN_H

#include "executor/exec_int.h"
#include "planner/plan/plan_index.h"

MUST_CHECK int nearest_scan_open(struct exec *x, const struct plan_vector_scan *plan,
                                 struct op **out, struct err *err);

#endif
