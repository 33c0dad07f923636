/* temp_sweep.h: drops the temporary schemas (planner/catalog/catalog_temp.h) of sessions that are
 * gone, however they went.
 *
 * A node drops those with its own number that none of its sessions has: when a session ends, and
 * after a restart. Those of a node that has left the cluster, or has been silent for ten seconds,
 * are dropped by the living node with the lowest number. Should their session still be there, it
 * ends with its next statement (catalog/session_view.c).
 */
#ifndef CAIRN_SERVER_SQL_STATEMENT_TEMP_SWEEP_H
#define CAIRN_SERVER_SQL_STATEMENT_TEMP_SWEEP_H

#include "server/sql/session/session.h"

/* Its fiber, node->sweeper, on core 0: while the node serves. */
void temp_sweep_start(struct sql_node *node);
void temp_sweep_stop(struct task *task, struct sql_node *node);

#endif
