/* ddl_shadowed_name.h: keeps the table that CREATE TABLE AS creates from hiding a relation that its
 * query reads, as in CREATE TEMP TABLE t AS TABLE t. The query is bound once before the table
 * exists, and a copy of it is bound again afterward. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_SHADOWED_NAME_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_SHADOWED_NAME_H

#include "server/schema/common/ddl_int.h"

/* Returns the query's unqualified references to `name`. Call it before the query is bound. */
struct ast_list *ddl_find_references(struct ddl *d, struct ast_node *query, const char *name);
/* Qualifies each of `copies` with the schema of the relation that bind_view_query found for the
 * corresponding element of `bound`. References to WITH queries stay as they are. */
void ddl_qualify_references(struct ddl *d, const struct ast_list *bound, struct ast_list *copies);

#endif
