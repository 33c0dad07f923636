/* rpc_replaced.c: helps callers to continue when a connection is replaced. */
#include "base/rpc/rpc_replaced.h"

#include "base/config/optimization.h"
#include "base/rpc/rpc_int.h"

int rpc_call_idempotent(struct task *task, struct rpc *rpc, const struct rpc_call *call,
                        struct rpc_reply *reply, struct err *err)
{
    int code = rpc_call(task, rpc, call, reply, err);
    if (code != ERR_CONNECTION_FAILURE)
        return code;
    err_clear(err);
    return rpc_call(task, rpc, call, reply, err);
}

bool rpc_stream_is_outdated(const struct rpc_stream *stream)
{
    return stream->conn && stream->conn->state == RPC_UP && !stream->conn->peer;
}
