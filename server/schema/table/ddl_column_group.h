/* ddl_column_group.h: CREATE STATISTICS. An extended statistics object is called a column group in
 * the code (planner/catalog/deparse/extended_statistics.h). */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_COLUMN_GROUP_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_COLUMN_GROUP_H

#include "planner/catalog/deparse/extended_statistics.h"
#include "server/schema/common/ddl_class.h"

/* Drops the statistics objects that include column `attnum` of the table. Call it when that column
 * is dropped. */
int ddl_drop_groups_of_column(struct ddl *d, uint32_t table_oid, int32_t attnum,
                              struct err *err) MUST_CHECK;
/* Binds the group's expressions, which belong to the table `from_oid`, to the columns of the same
 * names in `table`. */
int ddl_rebind_group(struct ddl *d, uint32_t from_oid, const struct cat_object *table,
                     struct column_group *group, struct err *err) MUST_CHECK;

struct ddl_group_change;
/* Binds the statistics expressions of `table`, whose new column types are not stored yet, and adds
 * those that change to the list *changes. Fails if an expression does not accept the new types. */
int ddl_retype_groups(struct ddl *d, const struct cat_object *table,
                      struct ddl_group_change **changes, struct err *err) MUST_CHECK;
int ddl_put_group_changes(struct ddl *d, const struct ddl_group_change *changes,
                          struct err *err) MUST_CHECK;
/* Returns an unused name for statistics on `columns`, which are joined by underscores. */
const char *ddl_name_group(struct ddl *d, const struct cat_object *table, const char *columns);

#endif
