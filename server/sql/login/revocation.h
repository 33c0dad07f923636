/* revocation.h: which certificates may be revoked.
 *
 * A list that cuts off most of the nodes could not be taken back: ALTER SYSTEM needs them. So each
 * node is asked for the certificate that it would show now. Those of its open connections do not
 * count: it makes them again. A node that does not answer is no help, whatever its certificate.
 */
#ifndef CAIRN_SERVER_SQL_LOGIN_REVOCATION_H
#define CAIRN_SERVER_SQL_LOGIN_REVOCATION_H

#include "server/sql/session/session.h"

/* Before the node listens. */
void revocation_serve(struct rpc *rpc, struct sql_node *node);
/* For ALTER SYSTEM, of the whole list (cert.h): 22023 for one with a fault, or with this node's or
 * session's certificate; 55000 if the cluster, or a group of it, would lose its majority. */
MUST_CHECK int revocation_check(struct task *task, struct session *s, const char *serials,
                                struct err *err);

#endif
