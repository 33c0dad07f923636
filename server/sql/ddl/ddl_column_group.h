/* ddl_column_group.h: CREATE STATISTICS (planner/catalog/column_group.h). */
#ifndef CAIRN_SERVER_SQL_DDL_DDL_COLUMN_GROUP_H
#define CAIRN_SERVER_SQL_DDL_DDL_COLUMN_GROUP_H

#include "server/sql/ddl/ddl_class.h"

extern const struct ddl_class ddl_class_column_group;

int ddl_create_column_group(struct ddl *d, const struct ast_create_stats_stmt *stmt,
                            struct err *err) MUST_CHECK;
/* Those that name a column go with it. */
int ddl_drop_groups_of_column(struct ddl *d, uint32_t table_oid, int32_t attnum,
                              struct err *err) MUST_CHECK;

#endif
