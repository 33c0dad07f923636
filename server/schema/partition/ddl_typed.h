/* ddl_typed.h: typed tables. CREATE TABLE ... OF gives a table the attributes of a composite type
 * as its columns (cat_relation.of_type). The table keeps these columns in the type's order, and
 * they can be changed only through ALTER TYPE ... CASCADE. */
#ifndef CAIRN_SERVER_SCHEMA_PARTITION_DDL_TYPED_H
#define CAIRN_SERVER_SCHEMA_PARTITION_DDL_TYPED_H

#include "server/schema/partition/ddl_partition.h"

/* Runs `stmt` through `run`, and applies the rules for typed tables. It expands CREATE TABLE ...
 * OF, cascades ALTER TYPE to typed tables, and rejects direct changes to their columns. */
int ddl_typed_run(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                  const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Executes ALTER TABLE ... OF or NOT OF on `table`. */
int ddl_typed_alter(struct ddl *d, const struct cat_object *table,
                    const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;

#endif
