/* catalog_write.h: runs the statements for which statement_catalog_target returns a table. */
#ifndef CAIRN_SERVER_SCHEMA_CATALOG_WRITE_CATALOG_WRITE_H
#define CAIRN_SERVER_SCHEMA_CATALOG_WRITE_CATALOG_WRITE_H

#include "server/schema/common/ddl_int.h"

/* Makes the schema changes that the write stands for. `run` executes the commands among them. */
int catalog_write_run(struct ddl *d, const struct ast_node *stmt, ddl_command *run,
                      struct err *err) MUST_CHECK;

#endif
