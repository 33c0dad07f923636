/* ddl_policy.h: CREATE POLICY and ALTER POLICY, and the row-level security flags of a table. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_POLICY_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_POLICY_H

#include "server/schema/common/ddl_class.h"

/* Executes ALTER TABLE ... ENABLE, DISABLE, FORCE or NO FORCE ROW LEVEL SECURITY. */
int ddl_switch_row_security(struct ddl *d, const struct cat_object *table,
                            const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Handles the policies that read `column` before it is dropped (`drops`) or changes its type. A
 * drop with `cascade` removes these policies. In any other case, such a policy causes an error. */
int ddl_free_column_of_policies(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err) MUST_CHECK;

#endif
