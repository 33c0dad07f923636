/* ddl_inherit.h: DDL of tables that inherit (planner/catalog/deparse/inherit.h, whose invariants it
 * keeps).
 *
 * Heirs follow their parents the way partitions do (ddl_partition.h). This is what differs:
 *
 *     ddl_inherit_create.c  CREATE TABLE ... INHERITS: the parents' columns and checks, merged
 *     ddl_inherit.c         INHERIT and NO INHERIT; what an heir keeps, and what is its own
 */
#ifndef CAIRN_SERVER_SQL_DDL_PARTITION_DDL_INHERIT_H
#define CAIRN_SERVER_SQL_DDL_PARTITION_DDL_INHERIT_H

#include "planner/catalog/deparse/inherit.h"
#include "server/sql/ddl/partition/ddl_partition.h"

int ddl_inherit_create(struct ddl *d, ddl_command *command, const struct ast_create_stmt *stmt,
                       struct err *err) MUST_CHECK;
/* ALTER TABLE ... INHERIT and NO INHERIT. */
int ddl_inherit_alter(struct ddl *d, const struct cat_object *table,
                      const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Both are locked. is_new: the table was made from this parent's definition. */
int ddl_inherit_link(struct ddl *d, uint32_t parent_oid, uint32_t oid, bool is_new,
                     struct err *err) MUST_CHECK;

/* An heir was `before` and has followed a parent: what it got by that is not its own. */
int ddl_inherit_mark_new(struct ddl *d, const struct cat_object *before,
                         struct err *err) MUST_CHECK;
/* After a statement about a table that was `old`, and all following: invariant 1 holds for it and
 * below it, and what no parent has any more is the heir's own. */
int ddl_inherit_settle(struct ddl *d, const struct cat_object *old, bool only,
                       struct err *err) MUST_CHECK;
/* ADD CONSTRAINT. *merged: it says what the table has inherited already, and all is done. */
int ddl_inherit_add_check(struct ddl *d, const struct cat_object *table,
                          const struct ast_constraint *said, bool *merged,
                          struct err *err) MUST_CHECK;

/* Can `table`'s column of that name stand for a parent's? */
int ddl_inherit_check_type(const struct cat_column *above, const struct cat_object *table,
                           struct err *err) MUST_CHECK;
/* The same, and it asks no less of its values. */
int ddl_inherit_check_column(const struct cat_column *above, const struct cat_object *table,
                             struct err *err) MUST_CHECK;

#endif
