/* first_start.c: runs the command that initializes a new cluster, or waits for it. */
#include "server/node/first_start.h"

#include <stdio.h>
#include <string.h>

#include "storage/placement/join_list.h"
#include "storage/tablet/store.h"

enum { METHOD_IS_INITIALIZING = 230, FIRST_NODE = 1, TEXT_BYTES = 256 };
#define ASK_EVERY_NS UINT64_C(100000000)
#define ASK_TIMEOUT_NS UINT64_C(2000000000)

static void name_marker(const struct node *node, char out[TEXT_BYTES])
{
    snprintf(out, TEXT_BYTES, "%s/INITIALIZING", node->config.store);
}

static int answer(struct task *task, void *arg, const struct rpc_in *in, struct rpc_out *out,
                  struct err *err)
{
    struct node *node = arg;
    if (!atomic_load(&node->sql.accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting");
    buf_put_u8(&out->msg, atomic_load(&node->sql.is_initializing));
    return 0;
}

void first_start_serve(struct node *node)
{
    rpc_handle(node->rpc, METHOD_IS_INITIALIZING, "is_initializing", answer, node);
}

static int delete_marker(struct task *task, const struct node *node, struct err *err)
{
    char path[TEXT_BYTES];
    enum fs_result result;
    name_marker(node, path);
    int rc = fs_unlink(task, path, &result, err);
    return rc ? rc : fs_sync_dir(task, node->config.store, err);
}

int first_start_prepare(struct task *task, struct node *node, struct err *err)
{
    static const char text[] = "The cluster's --init-command has not finished yet.\n";
    const struct store_identity *id = &node->dir->identity;
    char path[TEXT_BYTES];
    struct file_stat stat;
    enum fs_result result;
    if (!node->config.run_command || node->config.recover)
        return 0;
    name_marker(node, path);
    /* A later holder of a node number never has the boot epoch 0 (membership.md, M12). */
    if (node->config.init_command && !id->boot_epoch &&
        file_replace(task, path, text, sizeof text - 1, err))
        return err->code;
    if (fs_stat(task, path, &result, &stat, err))
        return err->code;
    /* Without the option, clients are let in, so the command must not run later. */
    if (result == FS_OK && !node->config.init_command)
        return delete_marker(task, node, err);
    node->is_founder = !id->roster.version || id->node_id <= id->roster.n_founders;
    node->sql.local = node->config.local;
    atomic_store(&node->sql.is_initializing, result == FS_OK);
    return 0;
}

/* Finds the host and port at which a process on this machine reaches a listening address. */
static int split_locally(const char *address, char host[STORE_ADDRESS_MAX], uint16_t *port,
                         struct err *err)
{
    if (join_address_split(address, host, STORE_ADDRESS_MAX, port, err))
        return err->code;
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        snprintf(host, STORE_ADDRESS_MAX, "%s", *host == ':' ? "::1" : "127.0.0.1");
    return 0;
}

static int run_command(struct task *task, struct node *node, struct err *err)
{
    char host[STORE_ADDRESS_MAX], pg_host[TEXT_BYTES], pg_port[TEXT_BYTES], url[TEXT_BYTES];
    char store[TEXT_BYTES];
    const char *variables[] = {
        "PGUSER=cairn", "PGDATABASE=cairn", pg_host, pg_port, url, store, NULL};
    uint16_t port;
    struct err cause;
    if (split_locally(node->config.sql, host, &port, err))
        return err->code;
    snprintf(pg_host, sizeof pg_host, "PGHOST=%s", host);
    snprintf(pg_port, sizeof pg_port, "PGPORT=%u", port);
    if (split_locally(node->config.http, host, &port, err))
        return err->code;
    snprintf(url, sizeof url, strchr(host, ':') ? "CAIRN_URL=[%s]:%u" : "CAIRN_URL=%s:%u", host,
             port);
    snprintf(store, sizeof store, "CAIRN_STORE=%s", node->config.store);
    node->config.tell(node->config.arg, "running --init-command for the new cluster");
    if (!node->config.run_command(task, node->config.init_command, variables, &cause))
        return 0;
    err_set(err, cause.code, "--init-command failed: %s", cause.message);
    return err_hint(err, "Correct the command. It runs again at the next start, and its earlier "
                         "changes are kept.");
}

static bool must_wait(struct task *task, struct node *node)
{
    struct rpc_call call = {.to = FIRST_NODE,
                            .method = METHOD_IS_INITIALIZING,
                            .cls = RPC_STATEMENT,
                            .timeout_ns = ASK_TIMEOUT_NS};
    struct rpc_reply reply;
    struct err err;
    if (!node_set_has(store_nodes(node->store), FIRST_NODE) ||
        node_set_has(store_nodes_leaving(node->store), FIRST_NODE))
        return false;
    if (rpc_call(task, node->rpc, &call, &reply, &err))
        return node->is_founder;
    bool is_initializing = reply.msg_len == 1 && reply.msg[0];
    rpc_reply_done(&reply);
    return is_initializing;
}

static int wait_for_first_node(struct task *task, struct node *node, struct err *err)
{
    for (bool is_first = true; must_wait(task, node); is_first = false) {
        if (is_first)
            node->config.tell(node->config.arg, "waiting for node 1 to finish --init-command");
        if (task_sleep(task, ASK_EVERY_NS, err))
            return err->code;
    }
    return 0;
}

int first_start_finish(struct task *task, struct node *node, struct err *err)
{
    if (!atomic_load(&node->sql.is_initializing))
        return 0;
    int rc = store_node_id(node->store) == FIRST_NODE ? run_command(task, node, err)
                                                      : wait_for_first_node(task, node, err);
    if (!rc)
        rc = delete_marker(task, node, err);
    if (!rc)
        atomic_store(&node->sql.is_initializing, false);
    return rc;
}
