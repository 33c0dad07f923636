/* node_security.h: the steps of node startup and operation that set up TLS and authentication (see
 * tls.md).
 *
 *     security_open    after the store is locked: loads the credentials, sets sql_node.login
 *     security_guard   before the RPC server listens: makes it authenticate its peers
 *     security_admit   after the RPC server listens: waits until the node has the cluster's CA
 *     security_name    once the store has an identity: issues a certificate that carries it
 *     security_tick    every second: refreshes certificates and the revocation list
 *
 * With --insecure and neither a token nor --certs, these functions do nothing. With --insecure and
 * one of the two, the node is migrating to secure mode. It trusts every client, uses TLS with the
 * nodes that support it, and asks for the certificate authority (CA) while it serves.
 */
#ifndef CAIRN_SERVER_NODE_NODE_SECURITY_H
#define CAIRN_SERVER_NODE_NODE_SECURITY_H

#include "server/node/node.h"

MUST_CHECK int security_open(struct task *task, struct node *node, struct err *err);
void security_guard(struct node *node);
MUST_CHECK int security_admit(struct task *task, struct node *node, struct err *err);
MUST_CHECK int security_name(struct task *task, struct node *node, struct err *err);
/* Runs the periodic security work. If `now` is true, the certificate files are reloaded immediately
 * instead of at the next interval. */
void security_tick(struct task *task, struct node *node, bool now);
/* Frees the node's security state. Call it after rpc_stop and after all client connections have
 * ended. */
void security_close(struct task *task, struct node *node);

#endif
