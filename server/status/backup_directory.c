/* backup_directory.c: writes a probe file, and asks the other nodes for it. */
#include "server/status/backup_directory.h"

#include <inttypes.h>

#include "base/cluster_version.h"
#include "base/os/child_process.h"
#include "base/rpc/rpc.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

#define MS_NS UINT64_C(1000000)

enum { METHOD_BACKUP_DIRECTORY = 239, POLL_MS = 10, PROBE_MS_MAX = 15000, CALL_MS_MAX = 20000 };

/* ---- the child process ---- */

struct probe {
    const char *action, *path;
    struct child_process child;
    struct buf output;
    struct err failure;
};

static void spawn_child(struct task *task, void *arg)
{
    struct probe *p = arg;
    const char *argv[] = {"cairnctl", "backup", "probe", p->action, p->path, NULL};
    if (!child_process_start(argv, (struct buf_reader){0}, &p->child, &p->failure))
        err_clear(&p->failure);
}

/* Returns false if the child has not ended in time. */
static bool await_child(struct task *task, struct probe *p, int *status)
{
    struct err canceled;
    for (int waited_ms = 0; !child_process_poll(&p->child, &p->output, status);
         waited_ms += POLL_MS)
        if (waited_ms >= PROBE_MS_MAX || task_sleep(task, POLL_MS * MS_NS, &canceled))
            return false;
    return true;
}

static void run_child(struct task *task, void *arg)
{
    struct probe *p = arg;
    int status = 0;
    job_run(task, spawn_child, p);
    if (p->failure.code)
        return;

    if (!await_child(task, p, &status)) {
        child_process_kill(&p->child);
        (void)await_child(task, p, &status); /* A child that hangs in the kernel is abandoned. */
        err_set(&p->failure, ERR_IO_ERROR, "the file system does not respond");
    } else if (status) {
        err_set(&p->failure, ERR_IO_ERROR, "%s",
                p->output.len ? buf_text(&p->output) : "cairnctl has failed");
    }
}

/* The child has a fiber of its own, so that a canceled caller leaves no zombie process. */
static int run_probe(struct task *task, const char *action, const char *path, struct err *err)
{
    struct probe p = {.action = action, .path = path};
    task_join(task, task_spawn_joinable(task->core, TASK_TXN, "backup_probe", run_child, &p));
    buf_done(&p.output);
    if (p.failure.code)
        *err = p.failure;
    return p.failure.code;
}

/* ---- the other nodes ---- */

static int serve_request(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                         struct err *err)
{
    const uint8_t *text = in->msg;
    if (!out || !in->msg_len || *text != '/')
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a probe file is malformed");

    struct buf path = {0};
    struct err failure;
    buf_put(&path, text, in->msg_len);
    if (run_probe(task, "find", buf_text(&path), &failure))
        buf_put_text(&out->msg, failure.message);
    buf_done(&path);
    return 0;
}

void backup_directory_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_BACKUP_DIRECTORY, "backup_directory", serve_request, node);
}

/* ---- the checking node ---- */

struct inquiry {
    struct sql_node *node;
    const char *place, *path;
    bool has_witness;
    struct err failure;
};

/* A node that does not answer cannot take a backup either. It checks before its own first run. */
static int ask_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct inquiry *q = arg;
    uint32_t own = store_node_id(q->node->store);
    struct rpc_call call = {.to = to,
                            .method = METHOD_BACKUP_DIRECTORY,
                            .cls = RPC_STATEMENT,
                            .msg = q->path,
                            .msg_len = strlen(q->path),
                            .timeout_ns = CALL_MS_MAX * MS_NS};
    struct rpc_reply reply;
    struct err lost;
    if (to == own || !store_node_alive(q->node->store, to) ||
        rpc_call(task, q->node->rpc, &call, &reply, &lost))
        return task_check(task, err);

    if (reply.msg_len)
        err_set(&q->failure, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "directory %s is not shared: node %u does not find a file that node %u wrote: %.*s",
                q->place, to, own, (int)reply.msg_len, (const char *)reply.msg);
    else
        q->has_witness = true;
    rpc_reply_done(&reply);
    return 0;
}

static int inquire(struct task *task, struct inquiry *q, struct err *err)
{
    const struct store *store = q->node->store;
    struct err failure;
    if (run_probe(task, "write", q->path, &failure)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u cannot write backups to %s: %s",
                store_node_id(store), q->place, failure.message);
        return err_hint(err, "The parent directory must exist, and the node's user needs access.");
    }

    int rc = node_fan_out(task, "backup_probe", store_nodes(store), ask_node, q, err);
    (void)run_probe(task, "remove", q->path, &failure); /* Backups ignore a leftover file. */
    if (rc || !q->failure.code)
        return rc;
    *err = q->failure;
    return err_hint(err, "Mount the same file system on all nodes, or use a bucket.");
}

int backup_directory_check(struct task *task, struct sql_node *node, const char *place,
                           bool *has_witness, struct err *err)
{
    bool is_directory = *place == '/', has_peers = node_set_count(store_nodes(node->store)) > 1;
    *has_witness = false;
    if (!is_directory || !has_peers || store_level(node->store) < SHARED_DIRECTORY_LEVEL)
        return 0;

    uint64_t name;
    struct buf path = {0};
    env_random(node->env, &name, sizeof name);
    buf_printf(&path, "%s/probe-%016" PRIx64, place, name);
    struct inquiry q = {.node = node, .place = place, .path = buf_text(&path)};
    int rc = inquire(task, &q, err);
    *has_witness = q.has_witness;
    buf_done(&path);
    return rc;
}
