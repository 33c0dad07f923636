/* group_tables.h: the tables that the catalog places in a Raft group. This is known even if no
 * replica of the group is reachable. */
#ifndef CAIRN_SERVER_STATUS_GROUP_TABLES_H
#define CAIRN_SERVER_STATUS_GROUP_TABLES_H

#include "base/buf.h"
#include "base/err.h"

struct sql_node;
struct task;

/* Appends a JSON array with an object for each table that has rows or index entries in the group.
 * Its member "name" is the qualified name. */
void group_tables_put(struct task *task, struct sql_node *node, uint32_t group, struct buf *out);
/* Appends a JSON array with the group's tablets, as a replica lists them, but without sizes. */
void group_tables_put_tablets(struct task *task, struct sql_node *node, uint32_t group,
                              struct buf *out);
/* Gives a recovered group the tablets and schemas that the catalog expects. `node` is the struct
 * sql_node. This is the placement controller's controller_repair_fn. */
int group_tables_repair(struct task *task, void *node, uint32_t group, struct err *err) MUST_CHECK;

#endif
