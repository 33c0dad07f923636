/* ddl_reshard.h: decides how many tablets a table has and in which Raft groups they are placed, and
 * reshards tables (see resharding.md). */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_DDL_RESHARD_H
#define CAIRN_SERVER_SQL_DDL_ROWS_DDL_RESHARD_H

#include "planner/catalog/catalog.h"
#include "storage/placement/table_load.h"

struct ast_list;
struct ddl;
struct sql_node;

enum { DDL_TABLETS_MAX = 1024 };

/* Returns whether `obj` is an ordinary table with its own rows, which ALTER TABLE can reshard. */
bool ddl_may_reshard(const struct cat_object *obj);
/* Returns whether a table of `bytes` bytes is large enough to be redistributed over the Raft groups
 * automatically. */
bool ddl_is_worth_moving(const struct sql_node *node, uint64_t bytes);
/* Returns the value of the table's `tablets` option, or 0 if it is not set and the cluster chooses
 * the number. */
uint16_t ddl_tablets_requested(const struct cat_relation *r);
/* Returns the number of tablets that the table should be resharded to now, based on its `tablets`
 * option or else on its size and load. Returns 0 if it should stay as it is. */
uint16_t ddl_tablets_due(struct sql_node *node, const struct cat_relation *r, enum heat heat);
/* Reshards a table after ALTER TABLE ... SET or RESET, if `options` includes `tablets`. `new` is
 * `old` with those options applied. The caller holds SHARE UPDATE EXCLUSIVE, and the lock is
 * upgraded to ACCESS EXCLUSIVE if rows are moved. */
int ddl_reshard(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                const struct ast_list *options, struct err *err) MUST_CHECK;
/* Assigns a Raft group to each shard of `schema`, a physical table that is about to be created for
 * `table` or for one of its indexes. */
void ddl_assign_groups(struct ddl *d, const struct cat_object *table, struct kv_schema *schema);

#endif
