/* ddl_matview.h: materialized views.
 *
 * One is a table (planner/catalog/relkind.h). The binder lets only statements that name it by its
 * OID write to it.
 */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_MATVIEW_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_MATVIEW_H

#include "server/sql/ddl/common/ddl_int.h"

int ddl_create_matview(struct ddl *d, const struct ast_create_table_as *stmt,
                       struct err *err) MUST_CHECK;
/* Into new storages, while readers wait. CONCURRENTLY: the rows that differ are deleted and
 * inserted, and readers go on. */
int ddl_refresh_matview(struct ddl *d, const struct ast_refresh_stmt *stmt,
                        struct err *err) MUST_CHECK;

#endif
