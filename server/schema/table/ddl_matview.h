/* ddl_matview.h: CREATE and REFRESH MATERIALIZED VIEW.
 *
 * A materialized view is stored as a table (planner/catalog/relkind.h). The binder allows writes to
 * it only from internal statements, which refer to it by OID.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_MATVIEW_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_MATVIEW_H

#include "server/schema/common/ddl_int.h"

int ddl_create_matview(struct ddl *d, const struct ast_create_table_as *stmt,
                       struct err *err) MUST_CHECK;

#endif
