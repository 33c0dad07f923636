/* join_range.h: an index of the rows of a join table by one or two inequalities (a range join).
 *
 * Each right row has a start and an end, which are equal if the row is a point. A left row needs
 * the rows of its key that start at or before one of its values and end at or after another. A
 * nested loop has all rows under one key.
 *
 * The index has only the keys with many rows, and the others keep their chains (join_table.h). The
 * rows of a key are adjacent and sorted by their start, so a zone tree (zone_tree.h) finds the next
 * candidate in logarithmic time. Rows that must keep their order are not sorted. The time is then
 * still logarithmic if there is only one bound, or if the order follows the bounds.
 *
 * A nested loop builds the index once it has some left rows. With keys, most chains are short or
 * soon yield a match, so the index is built only after the condition has rejected enough pairs to
 * pay for it. A join can switch to the index in the middle of a left batch.
 *
 * A join by bounding boxes has a tree of boxes instead (box_tree.h), and a join by alternatives has
 * a hash index (join_alternatives.h). The latter also waits for rejected pairs if it has only a few
 * left rows, because a page of results may be complete long before the index would be.
 *
 * Values are reduced to 64-bit ranks that never contradict their order. The index returns
 * candidates, and the join still tests its whole condition. If a bound cannot be computed for some
 * row, the join follows the chains, so that the condition decides whether the error occurs.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_JOIN_RANGE_H
#define CAIRN_EXECUTOR_OP_JOIN_JOIN_RANGE_H

#include "executor/exec_int.h"
#include "executor/op/join/join_table.h"

struct join_range;

/* Sets *out to NULL if the plan has no bounds. A parallel worker that shares the table passes the
 * statement's struct as `original`, and then shares its index too, if there is one. */
MUST_CHECK int join_range_open(struct exec *x, const struct plan_join_range *plan,
                               const struct join_table *table, const struct join_range *original,
                               struct join_range **out, struct err *err);
/* Frees the index and leaves `range` reusable. Does nothing for NULL. */
void join_range_clear(struct join_range *range);
/* Builds the index that parallel workers will share, unless it is doubtful that they need it. */
MUST_CHECK int join_range_share(struct join_range *range, struct err *err);
/* Counts pairs that the condition has tested, and those among them that have passed. */
void join_range_count_pairs(struct join_range *range, uint32_t tested, uint32_t passed);
/* Returns whether the rejected pairs would make the next join_range_find consider an index. */
bool join_range_is_due(const struct join_range *range);
/* Must be called for each new left batch, because its ranks are kept for further indexes. */
void join_range_forget_left(struct join_range *range);
/* Builds the index if it is due and fits. For the live rows of `left` from the `from`-th on, then
 * replaces `cursors`, which are rows in the chains of their keys or KEY_NONE, by their first
 * candidates. Clears *is_used and changes nothing if the rows must follow the chains. The ranks are
 * allocated in the arena of `left`. */
MUST_CHECK int join_range_find(struct join_range *range, struct batch *left, uint32_t from,
                               uint32_t *cursors, bool *is_used, struct err *err);
/* Returns the candidate after `right_row` for a row of the last left batch, or KEY_NONE. */
uint32_t join_range_next(const struct join_range *range, uint32_t left_row, uint32_t right_row);
/* Works like join_range_next for a join that never needs a marked row again. If `right_row` is
 * marked, later searches skip it. */
uint32_t join_range_next_unmarked(const struct join_range *range, uint32_t left_row,
                                  uint32_t right_row);

#endif
