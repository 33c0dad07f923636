/* system_rows_size.h: adds relpages and reltuples to the current row of pg_class. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_SIZE_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_SIZE_H

#include "planner/catalog/system/system_rows_int.h"

/* An estimate of zero is reported as `pages_min` pages and `rows_if_empty` rows. */
void system_rows_add_size(struct system_rows *rows, const struct kv_schema *schema,
                          uint64_t pages_min, double rows_if_empty);
/* Adds the declared or else the measured size of a relation whose relkind is `kind`. */
void system_rows_add_relation_size(struct system_rows *rows, const struct cat_object *obj,
                                   char kind);

#endif
