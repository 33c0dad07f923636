/* session_cores.h: spreads a node's SQL connections over its cores. */
#ifndef CAIRN_SERVER_NODE_SESSION_CORES_H
#define CAIRN_SERVER_NODE_SESSION_CORES_H

#include "server/node/node.h"

struct sock;

/* Starts to serve a connection that the calling core has accepted. It does not wait for the chosen
 * core, so a stalled core delays only its own connections. */
void session_cores_assign(struct task *task, struct node *node, struct sock *take_sock);
/* Waits until no connection is on its way to a core. The node must be stopping. */
void session_cores_wait(struct task *task, struct node *node);

#endif
