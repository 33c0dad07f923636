/* rpc_tenant.h: tells the other node whom a request works for (struct task_tag).
 *
 * An RPC_TENANT frame applies to all later requests and stream openings of its connection, so it is
 * sent only when the tag changes. It has no body. Releases that do not know it ignore it.
 *
 *     correlation id   the tenant's ID, or 0
 *     method           that of the next request
 *     timeout          the recent CPU time in nanoseconds, with bit 0 set for a holder of locks
 */
#ifndef CAIRN_BASE_RPC_RPC_TENANT_H
#define CAIRN_BASE_RPC_RPC_TENANT_H

#include "base/rpc/rpc_int.h"

/* Gives the connection the task's tag if the frame `next` needs it. Returns true if the tag has
 * changed, and the caller must then send the frame `out`. */
bool rpc_tenant_update(const struct task *task, struct rpc_conn *conn,
                       const struct rpc_header *next, struct rpc_header *out);
void rpc_tenant_receive(struct rpc_conn *conn, const struct rpc_header *header);

#endif
