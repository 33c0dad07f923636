/* kv_row.h: prepares the column vectors of a write for encoding in row format. */
#ifndef CAIRN_STORAGE_KV_ROW_H
#define CAIRN_STORAGE_KV_ROW_H

#include "base/encoding/row.h"
#include "storage/kv.h"

/* Returns the column description from which row_encode builds each row. `columns` has the same
 * layout as in a struct kv_write, or is NULL if the rows have no values. */
struct row_columns kv_row_columns(const struct kv_schema *schema, const struct vec *columns,
                                  struct arena *arena);

#endif
