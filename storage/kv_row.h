/* kv_row.h: the rows of a write in row format. */
#ifndef CAIRN_STORAGE_KV_ROW_H
#define CAIRN_STORAGE_KV_ROW_H

#include "base/encoding/row.h"
#include "storage/kv.h"

/* What row_encode makes each of them from. columns: as a write has them, or NULL for no values. */
struct row_columns kv_row_columns(const struct kv_schema *schema, const struct vec *columns,
                                  struct arena *arena);

#endif
