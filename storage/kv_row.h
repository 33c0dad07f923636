/* kv_row.h: prepares the column vectors of a write for encoding in row format. */
#ifndef CAIRN_STORAGE_KV_ROW_H
#define CAIRN_STORAGE_KV_ROW_H

#include "base/encoding/row_inherit.h"
#include "storage/kv.h"

/* Returns the column description from which row_encode builds each row. `columns` has the same
 * layout as in a struct kv_write, or is NULL if the rows have no values. */
struct row_columns kv_row_columns(const struct kv_schema *schema, const struct vec *columns,
                                  struct arena *arena);
/* Returns the columns whose long values a reader of `column_ids` ignores, by row_column_bit. */
uint64_t kv_unread_columns(const struct kv_schema *schema, const uint32_t *column_ids,
                           uint32_t count);

#endif
