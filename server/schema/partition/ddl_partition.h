/* ddl_partition.h: DDL for partitioned tables. It maintains the invariants of
 * planner/catalog/deparse/partition.h.
 *
 * The individual DDL commands handle only single tables, and this module wraps them. A statement on
 * a partitioned table first runs on that table. Its changes are then applied to each partition by
 * generated statements. A statement on a partition must leave it with everything that its parent
 * requires.
 *
 *     ddl_partition.c                      selects the affected statements; CREATE TABLE
 *     ddl_partition_attach.c               ATTACH
 *     ddl_partition_detach.c               DETACH
 *     ddl_partition_bound.c                reads partition keys and bounds; detects overlaps
 *     ddl_partition_propagate.c            propagates columns, indexes and constraints
 *     ddl_partition_trigger.c              propagates triggers
 *     ../table/ddl_partition_foreign.c     foreign keys that reference a partitioned table
 *     ../common/ddl_partition_validate.c   restrictions on partitioned tables
 */
#ifndef CAIRN_SERVER_SCHEMA_PARTITION_DDL_PARTITION_H
#define CAIRN_SERVER_SCHEMA_PARTITION_DDL_PARTITION_H

#include "planner/catalog/deparse/partition.h"
#include "server/schema/common/ddl_int.h"

/* Runs `stmt` through `command`, and applies its consequences to partitions, child tables and typed
 * tables. */
int ddl_partition_run(struct ddl *d, ddl_command *command, const struct ast_node *stmt,
                      struct err *err) MUST_CHECK;
/* Takes the step BUILD_DETACH. Sets BUILD_NONE if the partition has been detached. */
int ddl_partition_detach_next(struct ddl *d, struct err *err) MUST_CHECK;

/* ---- internal to the partitioning files ---- */

/* Returns a name that refers to `table` in a generated statement. */
struct ast_range_var *ddl_partition_name(struct ddl *d, const struct cat_object *table);

/* Merges the elements `own` of a CREATE TABLE into *elements, which were copied from a parent table
 * or a type. `own` may contain constraints and `column WITH OPTIONS` clauses. */
int ddl_partition_add_own(struct ddl *d, struct ast_list **elements, const struct ast_list *own,
                          struct err *err) MUST_CHECK;
/* Validates the PARTITION BY clause `spec` and stores it as the partition key of `table`, which
 * must be a modifiable copy. */
int ddl_partition_set_key(struct ddl *d, struct cat_object *table,
                          const struct ast_partition_spec *spec, struct err *err) MUST_CHECK;
/* Converts `spec` to the stored bound of a new partition `name` of `parent`, allocated in `arena`.
 * Fails if the bound is invalid or overlaps that of another partition. */
int ddl_partition_read_bound(struct ddl *d, const struct cat_object *parent, const char *name,
                             const struct ast_partition_bound *spec, struct arena *arena,
                             struct cat_texts *out, struct err *err) MUST_CHECK;
/* Fails with invalid_object_definition (42P17) if a stored table is a range partition whose bounds
 * are empty or overlap those of an older partition. */
MUST_CHECK int ddl_partition_check_range(struct ddl *d, const struct cat_object *partition,
                                         struct err *err);

/* Attaches the table `oid` to `parent_oid` with the bound `spec`. Both tables must be locked.
 * `is_new` means that this statement created the table, so that it has no rows to check. */
int ddl_partition_attach(struct ddl *d, ddl_command *command, uint32_t parent_oid, uint32_t oid,
                         const struct ast_partition_bound *spec, bool is_new,
                         struct err *err) MUST_CHECK;
/* Executes any form of DETACH PARTITION on the locked table `parent`. */
int ddl_partition_detach(struct ddl *d, const struct cat_object *parent,
                         const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Stores the partition and a new version of its parent. The new version invalidates cached plans
 * that list the parent's partitions. */
int ddl_partition_put_both(struct ddl *d, const struct cat_object *parent,
                           struct cat_object *take_table, struct err *err) MUST_CHECK;
/* Sets *sql to the condition that the rows within `bound`, a bound of `parent`, satisfy. */
int ddl_partition_spell_bound(struct ddl *d, const struct cat_object *parent,
                              const struct cat_texts *bound, const char **sql,
                              struct err *err) MUST_CHECK;
/* Executes ALTER TABLE or ALTER INDEX with ATTACH PARTITION or DETACH PARTITION. */
int ddl_partition_alter(struct ddl *d, ddl_command *command,
                        const struct ast_alter_table_stmt *stmt, struct err *err) MUST_CHECK;

/* Propagates a change of a table to its partitions or children, recursively. `old` is the table
 * before the change. `stmt` is the statement that changed it, as a copy that has not been bound. */
int ddl_partition_propagate(struct ddl *d, ddl_command *command, const struct cat_object *old,
                            const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Drops the partitions' copies of the keys and foreign keys that their parent has lost since its
 * version `old`. As in PostgreSQL, this happens even with ALTER TABLE ONLY. */
int ddl_partition_propagate_drops(struct ddl *d, ddl_command *command, const struct cat_object *old,
                                  struct err *err) MUST_CHECK;
/* Adds the parent's indexes and constraints that the new partition `oid` lacks. */
int ddl_partition_complete(struct ddl *d, ddl_command *command, uint32_t oid,
                           struct err *err) MUST_CHECK;
/* Fails if a statement that altered a partition directly has removed or changed something that its
 * parent requires. `old` is the partition before the statement. */
int ddl_partition_check_kept(struct ddl *d, const struct cat_object *old,
                             struct err *err) MUST_CHECK;

/* Returns whether `stmt` changes triggers. If so, sets *table to the name of their table. */
bool ddl_partition_trigger_table(const struct ast_node *stmt, struct ast_range_var *table);
typedef int ddl_partition_runner(struct ddl *d, ddl_command *command, const struct ast_node *stmt,
                                 struct err *err);
/* Executes the trigger statement `stmt` through `run` on the table `rv`, which is a partition or
 * has partitions. */
int ddl_partition_change_triggers(struct ddl *d, ddl_command *command, ddl_partition_runner *run,
                                  const struct ast_range_var *rv, const struct ast_node *stmt,
                                  struct err *err) MUST_CHECK;
/* Copies the parent's row triggers to a newly attached partition if `gives` is set, and otherwise
 * removes them from a detached one. */
int ddl_partition_pass_triggers(struct ddl *d, uint32_t parent_oid, uint32_t oid, bool gives,
                                struct err *err) MUST_CHECK;

#endif
