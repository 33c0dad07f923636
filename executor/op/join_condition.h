/* join_condition.h: tests the pairs of a hash join or a nested loop by the join's condition.
 *
 * Only the columns that the condition reads are gathered, and no string is copied. While nearly all
 * pairs pass, the join tests its output instead, so that it gathers those columns only once.
 *
 * Once the rows of a side occur in several pairs, the join keeps the values of the operands that
 * read only one side (struct plan_join_operands). An operand is computed when the condition first
 * reaches it for a row. It therefore fails exactly when the plain condition would, and costs
 * nothing for the rows that earlier terms reject. If the values take too much memory, the join
 * returns to the plain condition. Each parallel worker keeps its own values.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_CONDITION_H
#define CAIRN_EXECUTOR_OP_JOIN_CONDITION_H

#include "executor/op/join_int.h"

/* Opens j->residual and sets j->condition. Does nothing if the plan has no residual condition. */
MUST_CHECK int join_condition_open(struct join_op *j, const struct plan_hash_join *plan,
                                   struct err *err);
/* Frees the values of a side, whose left batch or table is about to be replaced. */
void join_condition_forget(struct join_op *j, int side);
/* Returns whether the next pairs should be tested by join_condition_test, to use kept operands. */
bool join_condition_keeps_operands(const struct join_op *j);
/* Counts left rows that the join is about to match, and pairs that it tests without this module. */
void join_condition_count(struct join_op *j, uint32_t left_count, uint32_t pair_count);
/* Returns whether nearly all pairs have passed the last test. */
bool join_condition_passes_most(const struct join_op *j);
/* Removes the pairs that fail the condition from j->pairs, which must not be empty. If `joined` is
 * not NULL, it has the columns of all pairs, and its selection is set to those that pass. For an
 * inner join, j->pairs then keeps only their number. */
MUST_CHECK int join_condition_test(struct join_op *j, struct batch *joined, struct err *err);

#endif
