/* row_key.h: encodes a row's sort keys as a byte string whose memcmp order is the rows' sort order.
 */
#ifndef CAIRN_EXECUTOR_ROWS_ROW_KEY_H
#define CAIRN_EXECUTOR_ROWS_ROW_KEY_H

#include "base/buf.h"
#include "base/column.h"
#include "planner/plan/plan.h"

/* Replaces the contents of `out` with the encoded sort key of row `row` of `b`. `keys` is a list of
 * plan_sort_key. */
void row_key_make(const struct plan *plan, struct plan_list keys, const struct batch *b,
                  uint32_t row, struct buf *out);

#endif
