/* ddl_policy.h: CREATE and ALTER POLICY, and a table's switches for row security. */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_POLICY_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_POLICY_H

#include "server/sql/ddl/common/ddl_class.h"

int ddl_define_policy(struct ddl *d, const struct ast_policy_stmt *stmt,
                      struct err *err) MUST_CHECK;
/* ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY. */
int ddl_switch_row_security(struct ddl *d, const struct cat_object *table,
                            const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Before a column is dropped or gets another type: the table's policies that read it go, or are in
 * the way. */
int ddl_free_column_of_policies(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err) MUST_CHECK;

#endif
