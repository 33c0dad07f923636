/* ddl_reshard.h: decides how many tablets a table has and in which Raft groups they are placed, and
 * reshards tables (see resharding.md). */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_RESHARD_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_RESHARD_H

#include "planner/catalog/catalog.h"
#include "storage/placement/table_load.h"

struct ast_alter_table_stmt;
struct ast_list;
struct ddl;
struct reshard_copy;
struct sql_node;
struct store;

enum { DDL_TABLETS_MAX = 1024 };

/* Returns the setting tablet_size_max in bytes. It is 0 if automatic resharding is off. */
uint64_t ddl_tablet_bytes_max(const struct sql_node *node);
/* Returns whether `obj` is a table or materialized view whose rows ALTER TABLE can reshard. */
bool ddl_may_reshard(const struct cat_object *obj);
/* Returns the number of tablets that this node knows in all shards of `schema`. */
uint32_t ddl_count_tablets(const struct sql_node *node, const struct kv_schema *schema);
/* Returns whether the table or an index has left its root groups, or is large enough to split. */
bool ddl_has_ranges(const struct sql_node *node, const struct cat_relation *r);
/* Returns a static text that says why the table's definition rules out stripes, or NULL. */
const char *ddl_stripe_refusal(const struct cat_relation *r);
/* Records whether the shards of a table that is being changed are stripes (placement.md). */
void ddl_set_striped(struct cat_object *table, bool is_striped);
/* Returns whether the table has stripes, still suits them, and is too large to lose them. */
bool ddl_keeps_stripes(const struct sql_node *node, const struct cat_object *table);
/* Counts the nodes that can work for a tablespace. */
uint32_t ddl_count_nodes(const struct store *store, uint32_t tablespace);
/* Returns the value of the table's `tablets` option, or 0 if it is not set and the cluster chooses
 * the number. */
uint16_t ddl_tablets_requested(const struct cat_relation *r);
/* Returns the number of Raft groups that hold the tablets of `schema`. */
uint32_t ddl_count_groups(const struct kv_schema *schema);
/* Returns the number of tablets that the table `layout` should be resharded to now, based on its
 * `tablets` option or else on the size and load of `measured`. That is the same table or another
 * member of its family. Returns 0 if it should stay as it is, or if groups must be added first,
 * which this then requests. It is for automatic resharding, and must be called on core 0. */
uint16_t ddl_tablets_due(struct sql_node *node, const struct cat_relation *layout,
                         const struct cat_relation *measured, enum heat heat);
/* The same by the largest and the busiest table in the family of `root`, which may be in no family.
 * The load counts only for automatic resharding, as do the tables that are about to join. */
uint16_t ddl_family_tablets_due(struct sql_node *node, const struct catalog_view *view,
                                const struct cat_object *root, bool is_automatic);
/* Returns whether a table without a primary key must give its rows new IDs when it changes from
 * `from` to `to`, because a distribution column was declared. */
bool ddl_needs_new_row_ids(const struct cat_relation *from, const struct cat_relation *to);

/* Returns whether `options` may make a reference table of one whose ranges have left their root
 * group. Its rows must then move back. */
bool ddl_gathers_ranges(const struct ddl *d, const struct cat_object *table,
                        const struct ast_list *options);

/* Reshards a table after an ALTER TABLE ... SET or RESET that is no job, if `options` includes
 * `tablets`, `distribute_by` or `colocate_with`. `new` is `old` with those options applied. The
 * caller holds SHARE UPDATE EXCLUSIVE, which becomes ACCESS EXCLUSIVE if rows are moved. */
int ddl_reshard(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                const struct ast_list *options, struct err *err) MUST_CHECK;
/* Call it at the end of ALTER TABLE. If `stmt` has set such an option of the root of a family, the
 * other members follow. Outside a transaction block, that is left to ddl_reshard_next_member. */
int ddl_reshard_family(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                       struct err *err) MUST_CHECK;
/* Performs one step of BUILD_FAMILY. */
int ddl_reshard_next_member(struct ddl *d, struct err *err) MUST_CHECK;

/* ---- the parts of resharding that a job uses too; `job_copy` is NULL outside a job ---- */

/* Returns whether the statement sets or resets an option that can make rows move. */
bool ddl_sets_placement(const struct ast_alter_table_stmt *stmt);
/* Fails if this is automatic resharding, and it would undo a user's option or block writers. */
int ddl_reshard_check_automatic(struct ddl *d, const struct cat_object *old,
                                const struct cat_object *new, struct err *err) MUST_CHECK;
/* Returns whether the change to `new` may move rows of the table or its family. If so, `new` must
 * be discarded. Sets *tablets_due to the result of ddl_family_tablets_due. */
bool ddl_reshard_may_move(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                          uint16_t *tablets_due);
/* Acts as ddl_reshard, whichever options have changed. `new` may have another tablespace. */
int ddl_reshard_table(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                      struct reshard_copy *job_copy, struct err *err) MUST_CHECK;
/* Returns whether a statement that reshards `table` also reshards the rest of its family. Automatic
 * resharding runs a statement for each member instead. */
bool ddl_reshards_members(const struct ddl *d, const struct cat_object *table);
/* Returns the first such member after the OID `after` whose tablets differ from the root's. */
const struct cat_object *ddl_unaligned_member(struct ddl *d, uint32_t root_oid, uint32_t after);
int ddl_align_member(struct ddl *d, const struct cat_object *member, struct reshard_copy *job_copy,
                     struct err *err) MUST_CHECK;

/* ---- creating physical tables ---- */

/* Has Raft groups added if the table's option `tablets` could use many more cores than the present
 * groups run on, and waits for them for a limited time. */
int ddl_add_groups_for(struct ddl *d, const struct cat_object *table, struct err *err) MUST_CHECK;
/* Makes ddl_create_storages give the new `table` the tablets of its family's root. */
void ddl_place_with_family(struct ddl *d, struct cat_object *table);
/* Assigns a Raft group to each shard of `schema`, a physical table that is about to be created for
 * `table` or for one of its indexes. `placed` is the table's schema so far, or NULL. A co-located
 * table keeps the groups of `placed`, unless it has none. All groups are in the table's
 * tablespace, and the function fails if that gets none within a limited time. */
int ddl_assign_groups(struct ddl *d, const struct cat_object *table, const struct kv_schema *placed,
                      struct kv_schema *schema, struct err *err) MUST_CHECK;
/* Acts as ddl_create_storages, but only chooses the schemas, with their IDs and groups. The caller
 * passes them to kv_stage_create. */
int ddl_plan_storages(struct ddl *d, struct cat_object *table, struct err *err) MUST_CHECK;

#endif
