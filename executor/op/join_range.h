/* join_range.h: an index of the right rows of a nested loop by two inequalities (a range join).
 *
 * Each right row has a start and an end, which are equal if the row is a point. A left row needs
 * the rows that start at or before one of its values and end at or after another. The rows are
 * sorted by their start, and a binary tree holds the greatest end of each stretch of them. Finding
 * the next row therefore takes logarithmic time, however the intervals overlap.
 *
 * A join by bounding boxes has a tree of boxes instead (box_tree.h). Its first bound has the
 * shapes. The second has no type, and at most one program, which gives the distance that they may
 * have.
 *
 * Values are reduced to 64-bit ranks that never contradict their order. The index returns
 * candidates, and the join still tests its whole condition. If a bound cannot be computed for some
 * row, the join tests all pairs, so that the condition decides whether the error occurs.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_RANGE_H
#define CAIRN_EXECUTOR_OP_JOIN_RANGE_H

#include "executor/exec_int.h"
#include "executor/rows/row_store.h"

struct join_range;

/* In a parallel worker, `original` is that of the statement, whose index is shared. */
MUST_CHECK int join_range_open(struct exec *x, const struct plan_join_bound *bounds,
                               const struct join_range *original, struct join_range **out,
                               struct err *err);
/* Frees the index and leaves `range` reusable. Does nothing for NULL. */
void join_range_clear(struct join_range *range);
/* Announces further left rows, and builds the index once it is worth the time and if it fits. */
MUST_CHECK int join_range_prepare(struct join_range *range, const struct row_store *right,
                                  uint64_t left_count, struct err *err);
/* Must be called for each new left batch, because its ranks are kept for further indexes. */
void join_range_forget_left(struct join_range *range);
/* Sets firsts[i] to the first candidate of the i-th live row, or to KEY_NONE. Clears *is_used and
 * leaves `firsts` unchanged if the batch must be compared with all rows. */
MUST_CHECK int join_range_find(struct join_range *range, struct batch *left, uint32_t *firsts,
                               bool *is_used, struct err *err);
/* Returns the candidate after `right_row` for a row of the last left batch, or KEY_NONE. */
uint32_t join_range_next(const struct join_range *range, uint32_t left_row, uint32_t right_row);

#endif
