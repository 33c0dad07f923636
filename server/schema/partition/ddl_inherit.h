/* ddl_inherit.h: DDL for table inheritance. It maintains the invariants of
 * planner/catalog/deparse/inherit.h.
 *
 * Changes to a parent are propagated to its child tables in the same way as to partitions
 * (ddl_partition.h). These files contain what is specific to inheritance:
 *
 *     ddl_inherit_create.c  CREATE TABLE ... INHERITS: merges the parents' columns and checks
 *     ddl_inherit.c         INHERIT and NO INHERIT; inherited and local definitions
 */
#ifndef CAIRN_SERVER_SCHEMA_PARTITION_DDL_INHERIT_H
#define CAIRN_SERVER_SCHEMA_PARTITION_DDL_INHERIT_H

#include "planner/catalog/deparse/inherit.h"
#include "server/schema/partition/ddl_partition.h"

/* Executes CREATE TABLE ... INHERITS. `command` runs the resulting plain CREATE TABLE. */
int ddl_inherit_create(struct ddl *d, ddl_command *command, const struct ast_create_stmt *stmt,
                       struct err *err) MUST_CHECK;
/* Executes ALTER TABLE ... INHERIT or NO INHERIT on `table`. */
int ddl_inherit_alter(struct ddl *d, const struct cat_object *table,
                      const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Makes the table `oid` a child of `parent_oid`, after checking that they are compatible. Both must
 * be locked. `is_new` means that the child was just created from this parent's definition. */
int ddl_inherit_link(struct ddl *d, uint32_t parent_oid, uint32_t oid, bool is_new,
                     struct err *err) MUST_CHECK;

/* Marks as inherited the columns and checks that a child table has gained since its version
 * `before`. Call it after propagating a parent's change to the child. */
int ddl_inherit_mark_new(struct ddl *d, const struct cat_object *before,
                         struct err *err) MUST_CHECK;
/* Called after a statement has altered the table `old` and the change has been propagated. Checks
 * that the table and its descendants still have everything that they inherit (invariant 1 of
 * inherit.h). Columns and checks that no parent has any more become local. */
int ddl_inherit_finish_alter(struct ddl *d, const struct cat_object *old, bool only,
                             struct err *err) MUST_CHECK;
/* Handles ADD CONSTRAINT on a child table. Sets *merged if the new constraint `said` repeats an
 * inherited check. That check is then marked as locally defined, and the caller has nothing left to
 * do. */
int ddl_inherit_add_check(struct ddl *d, const struct cat_object *table,
                          const struct ast_constraint *said, bool *merged,
                          struct err *err) MUST_CHECK;

/* Fails unless `table` has a column with the same name, type and collation as the parent's column
 * `above`. */
int ddl_inherit_check_type(const struct cat_column *above, const struct cat_object *table,
                           struct err *err) MUST_CHECK;
/* Does the checks of ddl_inherit_check_type, and also requires the column of `table` to be NOT NULL
 * or generated if the parent's column `above` is. */
int ddl_inherit_check_column(const struct cat_column *above, const struct cat_object *table,
                             struct err *err) MUST_CHECK;

#endif
