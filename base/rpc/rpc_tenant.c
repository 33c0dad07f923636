/* rpc_tenant.c: builds and reads RPC_TENANT frames. */
#include "base/rpc/rpc_tenant.h"

#include "base/runtime/fair_queue.h"

bool rpc_tenant_update(const struct task *task, struct rpc_conn *conn,
                       const struct rpc_header *next, struct rpc_header *out)
{
    if ((conn->cls != RPC_STATEMENT && conn->cls != RPC_BULK) ||
        (next->kind != RPC_REQUEST && next->kind != RPC_STREAM_OPEN))
        return false;
    struct task_tag tag = fair_queue_round(task->tag);
    if (tag.tenant_id == conn->tag.tenant_id && tag.recent_ns == conn->tag.recent_ns &&
        tag.holds_locks == conn->tag.holds_locks)
        return false;
    *out = (struct rpc_header){.kind = RPC_TENANT,
                               .cls = conn->cls,
                               .method = next->method,
                               .corr = tag.tenant_id,
                               .timeout_ms = (tag.recent_ns & ~1U) | tag.holds_locks};
    conn->tag = tag;
    return true;
}

void rpc_tenant_receive(struct rpc_conn *conn, const struct rpc_header *header)
{
    conn->tag = (struct task_tag){.tenant_id = header->corr,
                                  .recent_ns = header->timeout_ms & ~1U,
                                  .holds_locks = header->timeout_ms & 1};
}
