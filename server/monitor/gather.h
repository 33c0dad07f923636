/* gather.h: collects records from all cores of a node, or from all nodes.
 *
 * Nodes are asked in parallel. A node is left out at once if it is known to be down or runs a
 * release without statistics, and after one second if it does not answer. */
#ifndef CAIRN_SERVER_MONITOR_GATHER_H
#define CAIRN_SERVER_MONITOR_GATHER_H

#include "base/cluster_version.h"
#include "server/monitor/core_report.h"
#include "server/session/session.h"
#include "storage/tablet/node_set.h"

enum { MONITOR_MESSAGE_VERSION = 1 };

/* Registers the RPC handler. It must be called before rpc_listen. */
void gather_serve(struct sql_node *node);
/* Merges this node's records into `set`. `parts` are the GATHER bits of core_report.h. */
void gather_node(struct task *task, struct sql_node *node, uint32_t parts, struct record_set *set);
/* Merges the records of all nodes into `set`. It skips the nodes in *missing, and adds those that
 * it left out. It fails if it is canceled or if the set's memory account is exhausted. */
int gather_cluster(struct task *task, struct sql_node *node, uint32_t parts, struct record_set *set,
                   struct node_set *missing, struct err *err) MUST_CHECK;

/* Sends a request to another node under the rules above. Returns true if `reply` was set. */
bool gather_ask(struct task *task, struct sql_node *node, uint32_t to, uint16_t method,
                const struct buf *request, struct rpc_reply *reply);

#endif
