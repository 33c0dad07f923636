/* ddl_reshard.h: how many tablets a table has and where they lie (resharding.md). */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_DDL_RESHARD_H
#define CAIRN_SERVER_SQL_DDL_ROWS_DDL_RESHARD_H

#include "planner/catalog/catalog.h"
#include "storage/placement/table_load.h"

struct ast_list;
struct ddl;
struct sql_node;

enum { DDL_TABLETS_MAX = 1024 };

/* Has it rows of its own, which ALTER TABLE may move? */
bool ddl_may_spread(const struct cat_object *obj);
/* Is a table of that size moved without an order? */
bool ddl_is_worth_moving(const struct sql_node *node, uint64_t bytes);
/* The number in the table's option `tablets`; 0: it has none, the cluster chooses. */
uint16_t ddl_tablets_ordered(const struct cat_relation *r);
/* How many tablets the table should be given now, by that option, or by its size and load. 0: it
 * stays as it is. */
uint16_t ddl_tablets_due(struct sql_node *node, const struct cat_relation *r, enum heat heat);
/* After ALTER TABLE ... SET or RESET: `new` is `old` with those options, and gets the tablets that
 * are due if they name `tablets`. Under SHARE UPDATE EXCLUSIVE; it ends with ACCESS EXCLUSIVE if
 * rows move. */
int ddl_spread(struct ddl *d, const struct cat_object *old, struct cat_object *new,
               const struct ast_list *options, struct err *err) MUST_CHECK;
/* Fills the groups of a storage that is about to be created for the table or one of its indexes. */
void ddl_lay_out(struct ddl *d, const struct cat_object *table, struct kv_schema *schema);

#endif
