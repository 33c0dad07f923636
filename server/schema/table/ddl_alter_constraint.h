/* ddl_alter_constraint.h: ALTER CONSTRAINT for foreign keys. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_ALTER_CONSTRAINT_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_ALTER_CONSTRAINT_H

#include "server/schema/common/ddl_int.h"

/* Changes when and whether a foreign key is checked. A key that becomes enforced is validated. */
MUST_CHECK int ddl_alter_constraint(struct ddl *d, const struct cat_object *old,
                                    const struct ast_alter_table_cmd *cmd, struct err *err);

#endif
