/* ddl_not_null.h: declares and changes the NOT NULL constraints of one table. See
 * planner/catalog/not_null.h for their representation.
 *
 * PostgreSQL 15 ignores the names of these constraints and lets a child table drop an inherited
 * one. A statement in its syntax follows those rules unless the session reports version 18.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_NOT_NULL_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_NOT_NULL_H

#include "planner/catalog/not_null.h"
#include "server/schema/common/ddl_int.h"

/* Fails with duplicate_object (42710) if a constraint of any kind has the name. With a `view`, only
 * the NOT NULL constraints that it shows count. */
MUST_CHECK int ddl_not_null_check_name(const struct catalog_view *view,
                                       const struct cat_object *table, const char *name,
                                       struct err *err);
/* Applies a NOT NULL clause to the new column `c` of the unstored `table`. */
MUST_CHECK int ddl_not_null_declare(struct ddl *d, struct cat_object *table, struct cat_column *c,
                                    const struct ast_constraint *clause, struct err *err);
/* Adds the constraint that the primary key `key` implies to a column of the unstored `table`. */
MUST_CHECK int ddl_not_null_imply(struct cat_object *table, struct cat_column *c,
                                  const struct ast_constraint *key, struct err *err);
/* Fails with 55000 if the column's constraint is NOT VALID or NO INHERIT. */
MUST_CHECK int ddl_not_null_check_for_key(const struct cat_object *table,
                                          const struct cat_column *c, struct err *err);
/* Fails with 55000 if the column's constraint cannot stand for `wanted`. */
MUST_CHECK int ddl_not_null_check_merge(const struct cat_object *table, const struct cat_column *c,
                                        struct cat_not_null wanted, struct err *err);

/* The following functions store a new version of the locked `table`. */

/* Gives the column the constraint `wanted`, and checks the rows if it becomes valid. */
MUST_CHECK int ddl_not_null_put(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *c, struct cat_not_null wanted,
                                struct err *err);
MUST_CHECK int ddl_not_null_drop(struct ddl *d, const struct cat_object *table,
                                 const struct cat_column *c, struct err *err);
MUST_CHECK int ddl_not_null_rename(struct ddl *d, const struct cat_object *table,
                                   const struct cat_column *c, const char *name, struct err *err);
/* Returns whether a subcommand of ALTER TABLE is about a NOT NULL constraint. */
bool ddl_not_null_handles(const struct ddl *d, const struct cat_object *table,
                          const struct ast_alter_table_cmd *cmd);
MUST_CHECK int ddl_not_null_alter(struct ddl *d, const struct cat_object *table,
                                  const struct ast_alter_table_cmd *cmd, struct err *err);

#endif
