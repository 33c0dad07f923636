/* ddl_expression.h: ALTER COLUMN ... SET EXPRESSION and DROP EXPRESSION. */
#ifndef CAIRN_SERVER_SCHEMA_DDL_EXPRESSION_H
#define CAIRN_SERVER_SCHEMA_DDL_EXPRESSION_H

#include "server/schema/common/ddl_int.h"

/* Runs one of the two subcommands. A new expression rewrites the table if the column is stored.
 * If it is virtual, only its constraints are validated again. */
MUST_CHECK int ddl_expression_alter(struct ddl *d, const struct cat_object *old,
                                    const struct ast_alter_table_cmd *cmd, struct err *err);
/* Validates the constraints on a virtual column whose expression is new. */
MUST_CHECK int ddl_expression_validate(struct ddl *d, uint32_t table_oid, int32_t attnum,
                                       struct err *err);

#endif
