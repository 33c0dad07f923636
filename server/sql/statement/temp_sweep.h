/* temp_sweep.h: drops the temporary schemas (planner/catalog/catalog_temp.h) that versions up to
 * level 8 have left in the shared catalog, or in a backup.
 *
 * A node drops those with its own number: they are of an earlier life. Those of a node that has
 * left the cluster, or has been silent for ten seconds, are dropped by the living node with the
 * lowest number.
 */
#ifndef CAIRN_SERVER_SQL_STATEMENT_TEMP_SWEEP_H
#define CAIRN_SERVER_SQL_STATEMENT_TEMP_SWEEP_H

#include "server/sql/session/session.h"

/* Its fiber, node->sweeper, on core 0: while the node serves. */
void temp_sweep_start(struct sql_node *node);
void temp_sweep_stop(struct task *task, struct sql_node *node);

#endif
