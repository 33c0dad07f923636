/* rpc_replaced.h: helps callers to continue when a connection is replaced (links.md). */
#ifndef CAIRN_BASE_RPC_RPC_REPLACED_H
#define CAIRN_BASE_RPC_RPC_REPLACED_H

#include "base/rpc/rpc.h"

/* Makes a call that may be executed twice, and repeats it once after a connection failure. */
MUST_CHECK int rpc_call_idempotent(struct task *task, struct rpc *rpc, const struct rpc_call *call,
                                   struct rpc_reply *reply, struct err *err);
/* Returns whether a stream that this node opened keeps a replaced connection open. Such a stream
 * should not be reused, because it may lead through a relay that is no longer needed. */
bool rpc_stream_is_outdated(const struct rpc_stream *stream);

#endif
