/* status.h: what a node says of itself, as JSON: its troubles, the cluster's nodes, its groups and
 * tablets, its sessions. GET /status and cairn_status() answer with it, and cairnctl makes its
 * picture of a cluster out of it. Members are only ever added.
 */
#ifndef CAIRN_SERVER_SQL_STATUS_STATUS_H
#define CAIRN_SERVER_SQL_STATUS_STATUS_H

#include "server/sql/session/session.h"

/* On core 0. */
void status_put(struct task *task, struct sql_node *node, struct buf *out);

#endif
