/* reshard_statement.h: what the statements that reshard or move tables automatically share. The
 * functions must be called on core 0. */
#ifndef CAIRN_SERVER_MAINTENANCE_RESHARD_STATEMENT_H
#define CAIRN_SERVER_MAINTENANCE_RESHARD_STATEMENT_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"

struct kv;
struct sql_node;

/* Returns whether this node should copy tables now. The cluster must be calm (cluster_calm.h), and
 * must not be a standby, whose tables have the shards of its primary. */
bool reshard_statement_may_run(const struct sql_node *sql);
/* Returns the estimated size of a table with its indexes. */
uint64_t reshard_statement_weigh(struct kv *kv, const struct cat_relation *r);
/* Fails with disk_full (53100) unless all nodes have room for a copy of `bytes` bytes. */
MUST_CHECK int reshard_statement_check_room(const struct sql_node *node, uint64_t bytes,
                                            struct err *err);

/* Appends the start of an ALTER TABLE statement, up to the table's name. */
void reshard_statement_begin(struct buf *sql, const struct catalog_view *view,
                             const struct cat_object *table);
/* Appends the option distribute_by, and colocate_with unless `with` is NULL. */
void reshard_statement_put_distribution(struct buf *sql, const struct catalog_view *view,
                                        const struct cat_column *column,
                                        const struct cat_object *with);

#endif
