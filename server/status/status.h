/* status.h: a node's status as JSON, with its health problems, the cluster's nodes, its Raft groups
 * and tablets, and its sessions. GET /status and cairn_status() return it, and cairnctl builds its
 * view of the cluster from it. Keys may be added to the JSON, but never removed. */
#ifndef CAIRN_SERVER_STATUS_STATUS_H
#define CAIRN_SERVER_STATUS_STATUS_H

#include "server/session/session.h"

/* Appends the node's status to `out` as a JSON object. Must run on core 0. */
void status_put(struct task *task, struct sql_node *node, struct buf *out);
/* Like status_put, but the size does not depend on the number of tables or sessions: each group has
 * totals instead of its tablets, and the disk space replaces the sessions. */
void status_put_summary(struct task *task, struct sql_node *node, struct buf *out);

#endif
