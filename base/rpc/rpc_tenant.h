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

/* Sends the task's tag if the frame `next` needs it. The caller must not wait before it sends that
 * frame or a part of it. */
void rpc_tenant_announce(const struct task *task, struct rpc_conn *conn,
                         const struct rpc_header *next);
void rpc_tenant_receive(struct rpc_conn *conn, const struct rpc_header *header);

#endif
