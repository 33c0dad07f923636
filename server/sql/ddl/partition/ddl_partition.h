/* ddl_partition.h: DDL of partitioned tables (planner/catalog/deparse/partition.h, whose invariants
 * it keeps).
 *
 * Every command knows single tables only. This stands around them: a statement about a partitioned
 * table runs for that table, and what it has changed is then done to each partition by further
 * statements; one about a partition must leave it what its parent asks for.
 *
 *     ddl_partition.c         which statements are concerned; CREATE TABLE
 *     ddl_partition_attach.c  ATTACH and DETACH
 *     ddl_partition_bound.c   keys and bounds as they are written; overlaps
 *     ddl_partition_propagate.c  a partition follows its parent's columns, indexes and constraints
 *     ddl_partition_foreign.c foreign keys that point at a partitioned table
 *     ddl_partition_trigger.c ... and its triggers
 *     ddl_partition_validate.c   what no statement may make of such a table
 */
#ifndef CAIRN_SERVER_SQL_DDL_PARTITION_DDL_PARTITION_H
#define CAIRN_SERVER_SQL_DDL_PARTITION_DDL_PARTITION_H

#include "planner/catalog/deparse/partition.h"
#include "server/sql/ddl/common/ddl_int.h"

/* Runs a statement by `command`, with all that it means for partitions. */
int ddl_partition_run(struct ddl *d, ddl_command *command, const struct ast_node *stmt,
                      struct err *err) MUST_CHECK;
/* ---- among these files ---- */

struct ast_range_var *ddl_partition_name(struct ddl *d, const struct cat_object *table);

/* Adds what a statement says itself to the elements that it has from elsewhere: constraints, and
 * `column WITH OPTIONS`. */
int ddl_partition_add_own(struct ddl *d, struct ast_list **elements, const struct ast_list *own,
                          struct err *err) MUST_CHECK;
/* Into `table`, which is being changed. */
int ddl_partition_set_key(struct ddl *d, struct cat_object *table,
                          const struct ast_partition_spec *spec, struct err *err) MUST_CHECK;
/* A bound for a new partition `name` of `parent`, that overlaps no other; in the arena. */
int ddl_partition_read_bound(struct ddl *d, const struct cat_object *parent, const char *name,
                             const struct ast_partition_bound *spec, struct arena *arena,
                             struct cat_texts *out, struct err *err) MUST_CHECK;

/* Both tables are locked. is_new: this statement has made it, without rows. */
int ddl_partition_attach(struct ddl *d, ddl_command *command, uint32_t parent_oid, uint32_t oid,
                         const struct ast_partition_bound *spec, bool is_new,
                         struct err *err) MUST_CHECK;
/* ALTER TABLE and ALTER INDEX with ATTACH or DETACH. */
int ddl_partition_alter(struct ddl *d, ddl_command *command,
                        const struct ast_alter_table_stmt *stmt, struct err *err) MUST_CHECK;

/* `stmt`, a copy that nobody has bound, has made `old` what the catalog has now: its partitions
 * follow, and theirs. */
int ddl_partition_follow(struct ddl *d, ddl_command *command, const struct cat_object *old,
                         const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Drops the partitions' copies of the keys and foreign keys that the table has lost since it was
 * `old`. As in PostgreSQL, they go with their parent's even under ALTER TABLE ONLY. */
int ddl_partition_follow_drops(struct ddl *d, ddl_command *command, const struct cat_object *old,
                               struct err *err) MUST_CHECK;
/* A new partition gets the indexes and constraints that it lacks. */
int ddl_partition_complete(struct ddl *d, ddl_command *command, uint32_t oid,
                           struct err *err) MUST_CHECK;
/* A statement about a partition alone has made `old` what the catalog has now. */
int ddl_partition_check_kept(struct ddl *d, const struct cat_object *old,
                             struct err *err) MUST_CHECK;

/* Is the statement about triggers? Then of which table. */
bool ddl_partition_trigger_table(const struct ast_node *stmt, struct ast_range_var *table);
typedef int ddl_partition_runner(struct ddl *d, ddl_command *command, const struct ast_node *stmt,
                                 struct err *err);
/* Such a statement, by `run`, of a table that has partitions or is one. */
int ddl_partition_change_triggers(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                                  const struct ast_range_var *rv, const struct ast_node *stmt,
                                  struct err *err) MUST_CHECK;
/* A table that has been attached gets its parent's triggers; one that is detached loses them. */
int ddl_partition_pass_triggers(struct ddl *d, uint32_t parent_oid, uint32_t oid, bool gives,
                                struct err *err) MUST_CHECK;

#endif
