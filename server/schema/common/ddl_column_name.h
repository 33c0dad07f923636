/* ddl_column_name.h: keeps the names of system columns out of tables. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_COLUMN_NAME_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_COLUMN_NAME_H

#include "planner/catalog/catalog.h"

/* Fails with duplicate_column (42701) if the relation has a system column of this name. Views and
 * composite types have no system columns. */
int ddl_column_name_check(const struct cat_relation *relation, const char *name,
                          struct err *err) MUST_CHECK;
/* Returns whether `name` means a system column of the relation. */
bool ddl_column_name_is_system(const struct cat_relation *relation, const char *name);

#endif
