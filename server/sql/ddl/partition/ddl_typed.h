/* ddl_typed.h: typed tables. CREATE TABLE ... OF gives a table the attributes of a composite type
 * as its columns (cat_relation.of_type). It keeps them in their order: they change only with the
 * type, by ALTER TYPE ... CASCADE. */
#ifndef CAIRN_SERVER_SQL_DDL_PARTITION_DDL_TYPED_H
#define CAIRN_SERVER_SQL_DDL_PARTITION_DDL_TYPED_H

#include "server/sql/ddl/partition/ddl_partition.h"

/* Runs a statement by `run`, with all that it means for typed tables. */
int ddl_typed_run(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                  const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* ALTER TABLE ... OF and NOT OF. */
int ddl_typed_alter(struct ddl *d, const struct cat_object *table,
                    const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;

#endif
