/* node_security.h: the steps of a node's life that make it a secure one (tls.md).
 *
 *     security_open     the store is locked: credentials from files; sql_node.login
 *     security_guard    rpc is about to listen
 *     security_admit    rpc listens: waits for the authority, unless there is one
 *     security_name     the store has an identity: a certificate that says so
 *     security_look     every second
 *
 * With --insecure and neither token nor --certs they do nothing. With --insecure and one of these
 * the node is on its way to being secure: it trusts every client, speaks TLS with the nodes that
 * can, and asks for the authority while it serves.
 */
#ifndef CAIRN_SERVER_NODE_NODE_SECURITY_H
#define CAIRN_SERVER_NODE_NODE_SECURITY_H

#include "server/node/node.h"

MUST_CHECK int security_open(struct task *task, struct node *node, struct err *err);
void security_guard(struct node *node);
MUST_CHECK int security_admit(struct task *task, struct node *node, struct err *err);
MUST_CHECK int security_name(struct task *task, struct node *node, struct err *err);
/* now: the files are to be read at once. */
void security_look(struct task *task, struct node *node, bool now);
/* After rpc_stop, and the end of all connections. */
void security_close(struct node *node);

#endif
