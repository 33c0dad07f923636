/* ddl_foreign_table.h: what the commands for tables do differently for a foreign table. */
#ifndef CAIRN_SERVER_SCHEMA_FOREIGN_DDL_FOREIGN_TABLE_H
#define CAIRN_SERVER_SCHEMA_FOREIGN_DDL_FOREIGN_TABLE_H

#include "planner/catalog/foreign.h"
#include "server/schema/common/ddl_int.h"

/* Finds a wrapper or a server, and locks it against being dropped. Checks no privilege. */
int ddl_foreign_use(struct ddl *d, enum ast_object_kind kind, const char *name,
                    const struct cat_object **out, struct err *err) MUST_CHECK;

/* Makes the LIKE clauses of CREATE FOREIGN TABLE exclude what concerns stored rows. */
void ddl_foreign_table_narrow_likes(struct ddl *d, const struct ast_create_stmt *stmt);
/* Gives the new `table` the server and options of CREATE FOREIGN TABLE. */
int ddl_foreign_table_begin(struct ddl *d, const struct ast_create_stmt *stmt,
                            struct cat_object *table, struct err *err) MUST_CHECK;
/* Applies an OPTIONS clause to `table`, which is being built, or to its column if that is not NULL.
 * Other tables get wrong_object_type (42809), or a warning under PostgreSQL version 15. */
int ddl_foreign_table_set_options(struct ddl *d, struct cat_object *table,
                                  struct cat_column *column, const struct ast_list *changes,
                                  struct err *err) MUST_CHECK;
/* Executes the command AST_AT_FOREIGN_OPTIONS. */
int ddl_foreign_table_alter_options(struct ddl *d, const struct cat_object *old,
                                    const struct ast_alter_table_cmd *cmd,
                                    struct err *err) MUST_CHECK;

/* The following checks pass for other relations. */

/* Fails if a command of the statement does not apply to foreign tables. */
int ddl_foreign_table_check_alter(const struct cat_object *table,
                                  const struct ast_alter_table_stmt *stmt,
                                  struct err *err) MUST_CHECK;
/* Fails for a constraint that needs an index or refers to another table. */
int ddl_foreign_table_check_constraint(struct ddl *d, const struct cat_object *table,
                                       const struct ast_constraint *c, struct err *err) MUST_CHECK;
/* Fails if `parent` has a unique index or a foreign key, which `table` cannot have as its
 * partition. `is_new` tells CREATE from ATTACH PARTITION for the message. */
int ddl_foreign_table_check_parent(const struct cat_object *table, const struct cat_object *parent,
                                   bool is_new, struct err *err) MUST_CHECK;

#endif
