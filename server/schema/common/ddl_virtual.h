/* ddl_virtual.h: the restrictions on virtual generated columns, which are those of PostgreSQL.
 *
 * No index or foreign key can use such a column, because it has no stored value. Its expression
 * runs with the privileges of the reader, so it cannot use user-defined functions or types.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_VIRTUAL_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_VIRTUAL_H

#include "server/schema/common/ddl_int.h"

/* Fails if the object is a table that breaks one of the restrictions. */
MUST_CHECK int ddl_virtual_check(struct ddl *d, const struct cat_object *table, struct err *err);
/* Fails with `code` unless the generated columns of a parent and its child are of one kind. */
MUST_CHECK int ddl_virtual_check_kinds(const char *column, bool is_parent_virtual,
                                       bool is_child_virtual, enum err_code code, struct err *err);
/* Checks the clauses of a child's column against those that it inherits. Its own generation
 * expression is allowed if the parent has one of the same kind. */
MUST_CHECK int ddl_virtual_check_override(const struct ast_column_def *inherited,
                                          const struct ast_column_def *own, struct err *err);

/* Returns the first constraint of this kind in a column's definition, or NULL. */
struct ast_constraint *ddl_find_clause(const struct ast_column_def *def,
                                       enum ast_constraint_kind kind);

#endif
