/* ddl_matview.h: CREATE and REFRESH MATERIALIZED VIEW.
 *
 * A materialized view is stored as a table (planner/catalog/relkind.h). The binder allows writes to
 * it only from internal statements, which refer to it by OID.
 */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_MATVIEW_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_MATVIEW_H

#include "server/sql/ddl/common/ddl_int.h"

int ddl_create_matview(struct ddl *d, const struct ast_create_table_as *stmt,
                       struct err *err) MUST_CHECK;
/* Executes REFRESH MATERIALIZED VIEW. A plain refresh fills new physical tables and blocks readers.
 * With CONCURRENTLY, it deletes and inserts only the rows that differ, and readers continue. */
int ddl_refresh_matview(struct ddl *d, const struct ast_refresh_stmt *stmt,
                        struct err *err) MUST_CHECK;

#endif
