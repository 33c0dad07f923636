/* backup_groups.h: the Raft groups that backups need, according to the node's current catalog.
 *
 * Tablets move between the groups of a tablespace without a change of the catalog. A backup thus
 * needs all groups of each tablespace that has a table, and those of the default tablespace.
 */
#ifndef CAIRN_SERVER_STATUS_BACKUP_GROUPS_H
#define CAIRN_SERVER_STATUS_BACKUP_GROUPS_H

#include "server/session/session.h"

bool backup_groups_needs_tablespace(struct sql_node *node, uint32_t tablespace);
/* Returns a needed group that has no majority, or 0. */
uint32_t backup_groups_find_lost(struct sql_node *node);

#endif
