/* system_rows_option.h: shows scoped options (scoped_option.h) where pg_dump reads them. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_OPTION_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_OPTION_H

#include "planner/catalog/system/system_rows_int.h"

/* Sets the reloptions of an index's row in pg_class. */
void add_index_options(struct system_rows *rows, const struct cat_index *x);
/* Returns the statistics target of an index column, or -1. */
int32_t find_index_target(const struct cat_index *x, int32_t attnum);
/* Returns pg_class.reltoastrelid, which is 0 unless the table has TOAST options. */
uint32_t find_toast_oid(const struct cat_object *table);
/* Adds the pg_class rows that carry TOAST options. No storage exists behind them. */
void add_toast_classes(struct system_rows *rows);

#endif
