/* page_trial.h: the operator that EXPLAIN shows as "Page or All Rows".
 *
 * Its first child computes the first groups or distinct rows in the order of a LIMIT above, and
 * then stops. That is fast unless HAVING rejects most groups, or the first keys have far more rows
 * than the average. The child therefore has a budget of rows. If it exceeds the budget, its rows
 * are discarded and the second child computes the result for all keys. op_next enforces the budget
 * with an error that this operator catches.
 *
 * Invariants:
 * 1. No row of the first child is returned before that child has ended within its budget.
 * 2. Neither child has effects, and no other operator reads the first child's operators.
 */
#ifndef CAIRN_EXECUTOR_OP_SCAN_PAGE_TRIAL_H
#define CAIRN_EXECUTOR_OP_SCAN_PAGE_TRIAL_H

#include "executor/exec_int.h"

int page_trial_open(struct exec *x, const struct plan_either *plan, struct op **out,
                    struct err *err) MUST_CHECK;

#endif
