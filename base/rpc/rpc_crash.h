/* rpc_crash.h: keeps a request that has crashed one node from being repeated on another
 * (distributed-queries.md, D7).
 *
 * A node that crashes while it serves a call or a stream sends an RPC_CRASH frame with that
 * correlation ID and no body. The receiver cancels the statement that made the request, and then
 * closes the connection, which acknowledges the frame. The call fails with connection_failure
 * (08006), because it may have been executed. The stream fails with the error of rpc_crash_fail.
 * Code that repeats calls while cancellation is masked checks task.has_crashed_callee.
 */
#ifndef CAIRN_BASE_RPC_RPC_CRASH_H
#define CAIRN_BASE_RPC_RPC_CRASH_H

#include "base/rpc/rpc.h"
#include "base/runtime/task_root.h"

/* Sets and returns the internal_error (XX000) of a statement that has crashed another node. */
int rpc_crash_fail(struct err *err);
bool rpc_crash_is_cause(const struct err *error);
/* Writes a one-way message at once to each node that this core has dialed. A node may receive it
 * several times, and one that does not know the method ignores it. */
void rpc_crash_broadcast(struct core *core, struct rpc *rpc, uint16_t method, const void *message,
                         uint32_t len);

/* ---- for the other files of this folder ---- */

struct rpc_conn;
struct rpc_header;

/* It lives on the stack of a handler. */
struct rpc_caller {
    struct task_caller base;
    struct task *handler;
    struct rpc_conn *conn;
    const struct rpc_header *request;
};

/* Sets task->caller, which the handler clears before it frees the request. */
void rpc_crash_watch(struct task *task, struct rpc_caller *caller, struct rpc_conn *conn,
                     const struct rpc_header *request);
/* Handles an RPC_CRASH frame. The caller then closes the connection. */
void rpc_crash_receive(struct rpc_conn *conn, uint64_t corr, const char *method_name);

#endif
