/* temp_sweep.h: drops the temporary schemas (planner/catalog/catalog_temp.h) that releases up to
 * cluster version 8 have left in the shared catalog or in a backup.
 *
 * A node drops the schemas that carry its own node ID, because they date from before its restart.
 * The live node with the lowest ID drops the schemas of any node that has left the cluster or has
 * been unreachable for ten seconds.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_TEMP_SWEEP_H
#define CAIRN_SERVER_MAINTENANCE_TEMP_SWEEP_H

#include "server/session/session.h"

/* Starts the sweeper fiber (node->sweeper) on core 0. It runs for as long as the node serves
 * clients. */
void temp_sweep_start(struct sql_node *node);
void temp_sweep_stop(struct task *task, struct sql_node *node);

#endif
