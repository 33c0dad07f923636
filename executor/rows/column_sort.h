/* column_sort.h: sorts the rows of a row store by SQL sort keys, column by column.
 *
 * Each key becomes up to three fields of field_sort.h. A number takes only the bits of its range.
 * Strings that repeat are replaced by their ranks. A type whose order is not that of its bytes is
 * sorted by type_key_bytes. Rows with equal keys keep their order.
 */
#ifndef CAIRN_EXECUTOR_ROWS_COLUMN_SORT_H
#define CAIRN_EXECUTOR_ROWS_COLUMN_SORT_H

#include "executor/rows/field_sort.h"
#include "executor/rows/row_store.h"
#include "planner/plan/plan_op.h"

struct sort_keys {
    const struct plan_sort_key *items;
    uint32_t count;
};

/* Copies a plan's list of plan_sort_key into `arena`. */
struct sort_keys sort_keys_of(const struct plan *plan, struct plan_list list, struct arena *arena);
/* Compares two values, which may be null, in the order of `key`. */
int sort_key_compare(const struct plan_sort_key *key, const struct datum *a, const struct datum *b);
/* Compares two rows, given as their columns and row numbers. */
int sort_keys_compare(struct sort_keys keys, const struct vec *a, uint32_t a_row,
                      const struct vec *b, uint32_t b_row);

/* Estimates the memory that column_sort takes while it runs. */
uint64_t column_sort_bytes(const struct row_store *rows, struct sort_keys keys);
/* Sorts the rows. `runner` may be NULL. The result is not charged to an account. Fails if the
 * statement is canceled or out of memory. */
MUST_CHECK int column_sort(const struct row_store *rows, struct sort_keys keys,
                           const struct sort_runner *runner, struct row_order *out,
                           struct err *err);
/* Fills the columns of `out` with copies of `count` rows, from position `first` of the order on. */
void column_sort_gather(const struct row_store *rows, struct sort_keys keys,
                        const struct row_order *order, uint32_t first, uint32_t count,
                        struct batch *out);

#endif
