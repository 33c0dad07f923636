/* learned_sync.c: the file and the messages of the learned store.
 *
 *     file, request   entries in the format of learned_store.c
 *     reply           0 u64 the time at which the receiver started
 */
#include "server/sql/learn/learned_sync.h"

#include <stdlib.h>

#include "base/mem.h"
#include "server/sql/learn/learning.h"
#include "server/sql/monitor/gather.h"
#include "storage/tablet/store.h"

enum { METHOD_LEARNED = 240 };

#define SAVE_INTERVAL_NS UINT64_C(30000000000)
#define RETRY_INTERVAL_NS UINT64_C(5000000000)

struct peer {
    uint64_t confirmed; /* The number of the last change that it has, or 0. */
    uint64_t boot_us;
    mono_ns retry_at;
};

struct learned_sync {
    struct sql_node *node;
    struct learned_store *store;
    struct buf path;
    uint64_t saved, attempted; /* The last change that was saved, and that a save included. */
    mono_ns save_at;
    struct peer peers[NODE_SET_MAX + 1];
};

static int receive(struct task *task, void *arg, const struct rpc_in *in, struct rpc_out *out,
                   struct err *err)
{
    struct sql_node *node = arg;
    struct learned_store *store = node->accepting ? learning_store(node) : NULL;
    if (!store)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    if (!out || !learned_store_merge(store, in->msg, in->msg_len))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed learned planner state");
    buf_put_le64(&out->msg, node->boot_us);
    return 0;
}

void learned_sync_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_LEARNED, "learned_state", receive, node);
}

struct learned_sync *learned_sync_open(struct task *task, struct sql_node *node,
                                       struct learned_store *store)
{
    struct learned_sync *sync = mem_zalloc(1, sizeof *sync);
    struct buf bytes = {0};
    enum fs_result result = FS_OK;
    struct err err;
    sync->node = node;
    sync->store = store;
    buf_printf(&sync->path, "%s/LEARNED", node->store_path);
    if (file_read_all(task, buf_text(&sync->path), &bytes, &result, &err))
        log_event(node->log, LOG_WARN, "cost_model_not_read", LOG_ERR(&err));
    else if (bytes.len && !learned_store_merge(store, bytes.data, bytes.len))
        log_event(node->log, LOG_WARN, "cost_model_not_read", LOG_TEXT("file", "LEARNED"),
                  LOG_TEXT("why", "the file is corrupt, so the node learns again"));
    sync->saved = sync->attempted = learned_store_last_change(store);
    buf_done(&bytes);
    return sync;
}

static bool is_save_due(const struct learned_sync *sync)
{
    return learned_store_version(sync->store, LEARNED_PLAN_PINS) > sync->attempted ||
           (learned_store_last_change(sync->store) > sync->saved &&
            env_mono_ns(sync->node->env) >= sync->save_at);
}

static void save(struct task *task, struct learned_sync *sync)
{
    struct buf bytes = {0};
    struct err err;
    sync->attempted = learned_store_encode(sync->store, 0, &bytes);
    sync->save_at = env_mono_ns(sync->node->env) + SAVE_INTERVAL_NS;
    task_mask(task);
    if (file_replace(task, buf_text(&sync->path), bytes.data, bytes.len, &err))
        log_event(sync->node->log, LOG_WARN, "cost_model_not_saved", LOG_ERR(&err));
    else
        sync->saved = sync->attempted;
    task_unmask(task);
    buf_done(&bytes);
}

/* Returns the first node after `id` to which changes should be sent now, or 0. */
static uint32_t find_peer_behind(const struct learned_sync *sync, uint32_t id)
{
    if (!learned_store_last_change(sync->store))
        return 0;
    struct node_set nodes = store_nodes(sync->node->store);
    while (++id <= NODE_SET_MAX) {
        const struct peer *peer = &sync->peers[id];
        if (node_set_has(nodes, id) && id != store_node_id(sync->node->store) &&
            (!peer->confirmed || peer->confirmed < learned_store_last_put(sync->store)) &&
            env_mono_ns(sync->node->env) >= peer->retry_at)
            return id;
    }
    return 0;
}

static void send_changes(struct task *task, struct learned_sync *sync, uint32_t id)
{
    struct peer *peer = &sync->peers[id];
    struct buf request = {0};
    struct rpc_reply reply;
    uint64_t last_change = learned_store_encode(sync->store, peer->confirmed, &request);
    if (gather_ask(task, sync->node, id, METHOD_LEARNED, &request, &reply)) {
        struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
        uint64_t boot_us = buf_take_le64(&in);
        peer->confirmed = peer->confirmed && boot_us != peer->boot_us ? 0 : last_change;
        peer->boot_us = boot_us;
        rpc_reply_done(&reply);
    } else {
        peer->retry_at = env_mono_ns(sync->node->env) + RETRY_INTERVAL_NS;
    }
    buf_done(&request);
}

bool learned_sync_is_due(const struct learned_sync *sync)
{
    return is_save_due(sync) || find_peer_behind(sync, 0);
}

void learned_sync_run(struct task *task, struct learned_sync *sync)
{
    if (is_save_due(sync))
        save(task, sync);
    for (uint32_t id = find_peer_behind(sync, 0); id && sync->node->accepting;
         id = find_peer_behind(sync, id))
        send_changes(task, sync, id);
}

void learned_sync_close(struct task *task, struct learned_sync *sync)
{
    if (learned_store_last_change(sync->store) > sync->saved)
        save(task, sync);
    buf_done(&sync->path);
    free(sync);
}
