/* revocation.h: checks that a list of revoked certificates is safe to apply.
 *
 * A list that disconnects a majority of the nodes could not be undone, because ALTER SYSTEM needs a
 * quorum. Each node is therefore asked which certificate it would present now. The certificates of
 * its open connections do not matter, because it reconnects. A node that does not answer does not
 * count toward the quorum, whatever its certificate.
 */
#ifndef CAIRN_SERVER_SECURITY_REVOCATION_H
#define CAIRN_SERVER_SECURITY_REVOCATION_H

#include "server/session/session.h"

/* Registers the RPC handler that reports this node's certificate serial number. Call it before the
 * node listens. */
void revocation_serve(struct rpc *rpc, struct sql_node *node);
/* Validates the complete list of revoked serial numbers (see cert.h) for ALTER SYSTEM. Fails with
 * invalid_parameter_value (22023) if the list is malformed or contains the certificate of this node
 * or session. Fails with object_not_in_prerequisite_state (55000) if the cluster or one of its Raft
 * groups would lose its quorum. */
MUST_CHECK int revocation_check(struct task *task, struct session *s, const char *serials,
                                struct err *err);

#endif
