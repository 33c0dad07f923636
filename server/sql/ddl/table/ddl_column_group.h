/* ddl_column_group.h: CREATE STATISTICS. An extended statistics object is called a column group in
 * the code (planner/catalog/deparse/extended_statistics.h). */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_COLUMN_GROUP_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_COLUMN_GROUP_H

#include "server/sql/ddl/common/ddl_class.h"

/* Drops the statistics objects that include column `attnum` of the table. Call it when that column
 * is dropped. */
int ddl_drop_groups_of_column(struct ddl *d, uint32_t table_oid, int32_t attnum,
                              struct err *err) MUST_CHECK;

#endif
