/* cluster_calm.h: tells whether the cluster is healthy and stable enough to spread its data. */
#ifndef CAIRN_SERVER_MAINTENANCE_CLUSTER_CALM_H
#define CAIRN_SERVER_MAINTENANCE_CLUSTER_CALM_H

struct sql_node;

/* Returns why this node should move no tablets now, or NULL. The reason is a constant sentence
 * about a table that is too large, for `cairnctl rebalance status`. It must run on core 0. */
const char *cluster_calm_find_obstacle(const struct sql_node *node);

#endif
