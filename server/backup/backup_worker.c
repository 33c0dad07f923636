/* backup_worker.c: starts a worker for another node's request, and waits for its result. */
#include "server/backup/backup_worker.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/rpc/rpc.h"
#include "server/status/backup_child.h"
#include "server/status/backup_status.h"

#define MS_NS UINT64_C(1000000)

enum { METHOD_BACKUP_WORKER = 226, POLL_MS = 20 };
/* Beyond its time for reading, a worker may wait this long for the cluster and the bucket. */
enum { PATIENCE_MS = 300000 };

struct schedule_copy {
    struct sql_node *node;
    struct buf declaration;
};

static void copy_schedule(struct task *task, void *arg)
{
    struct schedule_copy *copy = arg;
    const struct backup_status *status = backup_status_get(copy->node);
    if (status->schedule_hash)
        buf_put(&copy->declaration, status->declaration.data, status->declaration.len);
}

static int start_child(struct task *task, const struct backup_worker_host *host,
                       struct buf_reader assignment, struct child_process *child, struct err *err)
{
    struct schedule_copy copy = {.node = host->node};
    core_call(task, host->node->runtime->cores[0], TASK_BACKGROUND, copy_schedule, &copy);
    if (!copy.declaration.len)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "there is no backup schedule");

    struct backup_command command = {"backup", buf_text(&copy.declaration), host->address,
                                     "--worker", assignment};
    int rc = backup_child_start(task, host->node, command, child, err);
    buf_done(&copy.declaration);
    return rc;
}

static void kill_child(struct task *task, void *child)
{
    backup_child_kill(task, child);
}

static int check_serving(const struct sql_node *node, struct err *err)
{
    if (atomic_load(&node->accepting) && !atomic_load(&node->stopping))
        return 0;
    return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
}

static int serve(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    const struct backup_worker_host *host = ctx;
    struct child_process child;
    if (check_serving(host->node, err) ||
        start_child(task, host, buf_reader_of(in->msg, in->msg_len), &child, err))
        return err->code;

    int status = 0;
    while (!child_process_poll(&child, &out->msg, &status)) {
        if (task_sleep(task, POLL_MS * MS_NS, err) || check_serving(host->node, err)) {
            /* A canceled fiber cannot sleep, so it would leave a zombie process. */
            task_join(task,
                      task_spawn_joinable(task->core, TASK_TXN, "backup_kill", kill_child, &child));
            return err->code;
        }
    }

    if (status < 0 || !out->msg.len)
        return err_set(err, ERR_SYSTEM_ERROR, "cairnctl ended with %s %d and no result",
                       status < 0 ? "signal" : "status", abs(status));
    if (status)
        return err_set(err, ERR_SYSTEM_ERROR, "%s", buf_text(&out->msg));
    log_event(host->node->log, LOG_INFO, "backup_worker_done",
              LOG_TEXT("file", buf_text(&out->msg)));
    return 0;
}

void backup_worker_serve(struct backup_worker_host *host)
{
    rpc_handle(host->node->rpc, METHOD_BACKUP_WORKER, "backup_worker", serve, host);
}

void backup_worker_run(struct task *task, struct sql_node *node, uint32_t to,
                       struct buf_reader assignment, struct buf *out)
{
    uint64_t timeout_ms = (uint64_t)OPTIMIZATION(backup_checkpoint_ms) + PATIENCE_MS;
    struct rpc_call call = {.to = to,
                            .method = METHOD_BACKUP_WORKER,
                            .cls = RPC_STATEMENT,
                            .msg = assignment.at,
                            .msg_len = buf_reader_left(&assignment),
                            .timeout_ns = timeout_ms * MS_NS};
    struct rpc_reply reply;
    struct err failure = {0};
    if (rpc_call(task, node->rpc, &call, &reply, &failure)) {
        buf_put_sized(out, failure.message, strlen(failure.message));
        return;
    }
    buf_put_sized(out, reply.msg, reply.msg_len);
    rpc_reply_done(&reply);
}
