/* row_key.h: one row's sort keys as bytes that compare as the rows do. */
#ifndef CAIRN_EXECUTOR_ROWS_ROW_KEY_H
#define CAIRN_EXECUTOR_ROWS_ROW_KEY_H

#include "base/buf.h"
#include "base/column.h"
#include "planner/plan/plan.h"

/* keys: plan_sort_key. What `out` held is dropped. */
void row_key_make(const struct plan *plan, struct plan_list keys, const struct batch *b,
                  uint32_t row, struct buf *out);

#endif
