/* rpc_crash.c: sends and receives RPC_CRASH frames. */
#include "base/rpc/rpc_crash.h"

#include "base/crypto/tls.h"
#include "base/rpc/rpc_int.h"

static const char crash_message[] = "canceling statement because it has crashed another node";

int rpc_crash_fail(struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "%s", crash_message);
}

bool rpc_crash_is_cause(const struct err *error)
{
    return error->code == ERR_INTERNAL_ERROR && strcmp(error->message, crash_message) == 0;
}

/* ---- the node that crashes ---- */

/* The frame is written at once, because the core's turn may never end. */
static const struct sock *report_crash(const struct task_caller *base)
{
    const struct rpc_caller *caller = container_of(base, const struct rpc_caller, base);
    struct rpc_conn *conn = caller->conn;
    if (conn->state != RPC_UP)
        return NULL;

    struct rpc_header header = {.kind = RPC_CRASH,
                                .cls = conn->cls,
                                .method = caller->request->method,
                                .corr = caller->request->corr};
    uint8_t frame[RPC_HEADER_BYTES];
    struct err ignored;
    rpc_header_store(frame, &header, NULL, NULL);
    if (sock_queue(conn->sock, &(struct file_iov){frame, sizeof frame}, 1, &ignored))
        return NULL;
    return tls_underlying_sock(conn->sock);
}

void rpc_crash_broadcast(struct core *core, struct rpc *rpc, uint16_t method, const void *message,
                         uint32_t len)
{
    list_each(struct rpc_conn, conn, &rpc->cores[core->index]->conns, link)
    {
        if (!conn->peer || conn->state != RPC_UP)
            continue;

        struct rpc_header header = {
            .kind = RPC_ONEWAY, .cls = conn->cls, .method = method, .msg_len = len};
        uint8_t frame[RPC_HEADER_BYTES];
        rpc_header_store(frame, &header, message, NULL);

        struct file_iov parts[] = {{frame, sizeof frame}, {message, len}};
        struct err ignored;
        (void)!sock_queue(conn->sock, parts, 2, &ignored);
    }
}

void rpc_crash_watch(struct task *task, struct rpc_caller *caller, struct rpc_conn *conn,
                     const struct rpc_header *request)
{
    *caller = (struct rpc_caller){{conn->remote, report_crash}, task, conn, request};
    task->caller = &caller->base;
}

/* ---- its caller ---- */

/* The statement's other requests to that node fail as lost, and must not start the work again. The
 * node's permanent tasks and idle sessions are spared, because a cancellation would end them. */
static void cancel_statement(struct task_root reference, struct core *core)
{
    struct task *root = task_root_find(reference, core);
    if (!root)
        return;
    bool is_handler =
        root->caller && container_of(root->caller, const struct rpc_caller, base)->handler == root;
    if (root->ticket || is_handler)
        task_cancel(root, ERR_INTERNAL_ERROR, crash_message);
}

static void fail_call(struct task *task)
{
    task->has_crashed_callee = true;
    cancel_statement(task->root, task->core);
    if (task->root.task != task && task->tenant)
        task_cancel(task, ERR_INTERNAL_ERROR, crash_message);
}

void rpc_crash_receive(struct rpc_conn *conn, uint64_t corr, const char *method_name)
{
    if (!conn->dialled)
        return;
    struct rpc *rpc = conn->rc->rpc;
    log_event(rpc->env->log, LOG_ERROR, "request_crashed_node", LOG_U64("peer", conn->remote),
              LOG_TEXT("method", method_name));

    const struct rpc_pending *call = intmap_get(&conn->calls, corr);
    if (call)
        fail_call(call->task);
    struct rpc_stream *stream = intmap_get(&conn->streams, corr);
    if (stream) {
        rpc_crash_fail(&stream->err);
        cancel_statement(stream->user, conn->rc->core);
    }
}
