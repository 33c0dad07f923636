/* join_alternatives.h: a hash index for a nested loop whose condition has alternatives, such as
 * `a.k = b.x OR a.k = b.y`, `a.k IN (b.x, b.y)` or `a.k = ANY (b.list)`.
 *
 * Each row has a few keys (struct plan_join_key), or one for each element of an array. A right row
 * is a candidate for a left row if the two share the hash of a key.
 *
 * Invariants:
 * 1. A left row gets each candidate once, in the order of the table, so the join returns the rows
 *    of the plain nested loop in the same order.
 * 2. A built index is only read, and cores may share it.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_JOIN_ALTERNATIVES_H
#define CAIRN_EXECUTOR_OP_JOIN_JOIN_ALTERNATIVES_H

#include "executor/exec_int.h"
#include "executor/op/join/join_table.h"

struct alternative_index {
    uint32_t bucket_mask;
    uint32_t *starts; /* The position of each bucket's first entry, followed by the end. */
    struct alternative_entry *entries;
};

struct join_alternatives;

MUST_CHECK int join_alternatives_open(struct exec *x, struct plan_list keys,
                                      struct join_alternatives **out, struct err *err);
/* Builds the index of the right rows in `arena`. Clears *fits if it would take too much memory. */
MUST_CHECK int join_alternatives_build(struct join_alternatives *a, const struct row_store *right,
                                       struct arena *arena, struct alternative_index *out,
                                       bool *fits, struct err *err);
/* Computes the keys of a left batch in its arena. Clears *fits if they take too much memory. */
MUST_CHECK int join_alternatives_read_left(struct join_alternatives *a, struct batch *left,
                                           bool *fits, struct err *err);
/* Starts the search for a row of the last left batch. Returns its first candidate, or KEY_NONE. */
uint32_t join_alternatives_first(struct join_alternatives *a, const struct alternative_index *index,
                                 uint32_t left_row);
/* Returns the candidate after `right_row`, which is the last one returned for this left row. */
uint32_t join_alternatives_next(struct join_alternatives *a, const struct alternative_index *index,
                                uint32_t left_row, uint32_t right_row);

#endif
