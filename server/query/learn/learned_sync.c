/* learned_sync.c: the file and the messages of the learned store.
 *
 *     file             entries in the format of learned_store.c, whose first byte is a version
 *     encrypted file   0 u8 128, 1 those bytes as a record of base/crypto/keyring.h
 *     request          0 u8 whether the sender asks for all entries, 1 entries
 *     reply            0 u64 the time at which the receiver started
 */
#include "server/query/learn/learned_sync.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/crypto/keyring.h"
#include "base/mem.h"
#include "server/monitor/gather.h"
#include "server/query/learn/learning.h"
#include "storage/tablet/store.h"

enum { METHOD_LEARNED = 240, ENCRYPTED = 128, MESSAGE_BYTES = 64 << 10, SAVE_POLL_NS = 1000000 };

#define FILE_NAME "LEARNED"
#define SAVE_INTERVAL_NS UINT64_C(30000000000)
#define RETRY_INTERVAL_NS UINT64_C(5000000000)

struct peer {
    uint64_t confirmed;    /* The number of the last change that it has, or 0. */
    uint64_t merged_until; /* Up to this change, it also gets what other nodes have sent. */
    uint64_t boot_us;      /* It is 0 until the first reply. */
    _Atomic bool wants_all;
    mono_ns retry_at;
};

struct learned_sync {
    struct sql_node *node;
    struct learned_store *store;
    struct buf path;
    uint64_t saved, attempted; /* The last change that was saved, and that a save included. */
    uint32_t key_number;       /* The encryption key of the last save, or 0. */
    bool is_saving, has_lost_file;
    mono_ns save_at;
    struct peer peers[NODE_SET_MAX + 1];
};

static int receive(struct task *task, void *arg, const struct rpc_in *in, struct rpc_out *out,
                   struct err *err)
{
    struct sql_node *node = arg;
    struct learned_sync *sync = node->accepting ? learning_sync(node) : NULL;
    if (!sync)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    if (!out || !in->msg_len || in->from > NODE_SET_MAX ||
        !learned_store_merge(sync->store, in->msg + 1, in->msg_len - 1))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed learned planner state");
    if (in->msg[0])
        sync->peers[in->from].wants_all = true;
    buf_put_le64(&out->msg, node->boot_us);
    return 0;
}

void learned_sync_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_LEARNED, "learned_state", receive, node);
}

/* ---- the file ---- */

static uint32_t current_key(const struct learned_sync *sync)
{
    const struct keyring *ring = keyring_of(sync->node->env);
    return ring ? keyring_current(ring) : 0;
}

static int read_file(struct task *task, struct learned_sync *sync, struct err *err)
{
    struct buf bytes = {0}, decrypted = {0};
    const struct buf *plain = &bytes;
    enum fs_result result = FS_OK;
    int rc = file_read_all(task, buf_text(&sync->path), &bytes, &result, err);
    if (!rc && bytes.len && bytes.data[0] == ENCRYPTED) {
        plain = &decrypted;
        rc = keyring_decrypt(keyring_of(task->env), FILE_NAME, sizeof FILE_NAME, bytes.data + 1,
                             bytes.len - 1, FILE_NAME, &decrypted, err);
    }
    if (!rc && bytes.len && !learned_store_merge(sync->store, plain->data, plain->len))
        rc = err_set(err, ERR_DATA_CORRUPTED, "the file is corrupt or from a later version");
    buf_done(&bytes);
    buf_done(&decrypted);
    return rc;
}

static void set_file_aside(struct task *task, struct learned_sync *sync, struct err *err)
{
    struct buf aside = {0};
    log_event(
        sync->node->log, LOG_WARN, "cost_model_not_read", LOG_TEXT("file", FILE_NAME),
        LOG_TEXT("why", "learned values and pinned plans are lost unless another node has them"),
        LOG_ERR(err));
    buf_printf(&aside, "%s.unread", buf_text(&sync->path));
    if (fs_rename(task, buf_text(&sync->path), buf_text(&aside), err))
        log_event(sync->node->log, LOG_WARN, "cost_model_not_saved", LOG_ERR(err));
    buf_done(&aside);
    sync->has_lost_file = true;
}

struct learned_sync *learned_sync_open(struct task *task, struct sql_node *node,
                                       struct learned_store *store)
{
    struct learned_sync *sync = mem_zalloc(1, sizeof *sync);
    struct err err;
    sync->node = node;
    sync->store = store;
    buf_printf(&sync->path, "%s/" FILE_NAME, node->store_path);
    if (read_file(task, sync, &err))
        set_file_aside(task, sync, &err);
    sync->saved = sync->attempted = learned_store_last_change(store);
    return sync;
}

static bool is_save_due(const struct learned_sync *sync)
{
    return learned_store_version(sync->store, LEARNED_PLAN_PINS) > sync->attempted ||
           (sync->saved && sync->key_number != current_key(sync)) ||
           (learned_store_last_change(sync->store) > sync->saved &&
            env_mono_ns(sync->node->env) >= sync->save_at);
}

struct encoding {
    struct learned_store *store;
    struct keyring *ring; /* It is NULL if the store is not encrypted. */
    uint64_t last_change;
    struct buf bytes;
};

static void encode_file(struct task *task, void *arg)
{
    struct encoding *e = arg;
    struct buf plain = {0};
    struct record_run run = {0};
    e->last_change =
        learned_store_encode(e->store, LEARNED_RANGE_ALL, e->ring ? &plain : &e->bytes);
    if (!e->ring)
        return;
    buf_put_u8(&e->bytes, ENCRYPTED);
    keyring_encrypt(e->ring, &run, FILE_NAME, sizeof FILE_NAME, plain.data, plain.len, &e->bytes);
    record_run_done(&run);
    buf_done(&plain);
}

int learned_sync_save(struct task *task, struct learned_sync *sync, struct err *err)
{
    while (sync->is_saving)
        if (task_sleep(task, SAVE_POLL_NS, err))
            return err->code;
    sync->is_saving = true;
    sync->key_number = current_key(sync);
    struct encoding e = {.store = sync->store,
                         .ring = sync->key_number ? keyring_of(task->env) : NULL};
    task_mask(task);
    job_run(task, encode_file, &e);
    int rc = file_replace(task, buf_text(&sync->path), e.bytes.data, e.bytes.len, err);
    task_unmask(task);
    sync->attempted = e.last_change;
    sync->saved = rc ? 0 : e.last_change;
    sync->save_at = env_mono_ns(sync->node->env) + SAVE_INTERVAL_NS;
    sync->is_saving = false;
    buf_done(&e.bytes);
    return rc;
}

static void save(struct task *task, struct learned_sync *sync)
{
    struct err err;
    if (learned_sync_save(task, sync, &err))
        log_event(sync->node->log, LOG_WARN, "cost_model_not_saved", LOG_ERR(&err));
}

/* ---- sending ---- */

/* Returns the first node after `id` to which changes should be sent now, or 0. */
static uint32_t find_peer_behind(const struct learned_sync *sync, uint32_t id)
{
    if (!learned_store_last_change(sync->store) && !sync->has_lost_file)
        return 0;
    struct node_set nodes = store_nodes(sync->node->store);
    while (++id <= NODE_SET_MAX) {
        const struct peer *peer = &sync->peers[id];
        if (node_set_has(nodes, id) && id != store_node_id(sync->node->store) &&
            (!peer->boot_us || peer->wants_all || peer->confirmed < peer->merged_until ||
             peer->confirmed < learned_store_last_put(sync->store)) &&
            env_mono_ns(sync->node->env) >= peer->retry_at &&
            store_node_alive(sync->node->store, id))
            return id;
    }
    return 0;
}

static bool send_message(struct task *task, struct learned_sync *sync, uint32_t id)
{
    struct peer *peer = &sync->peers[id];
    struct buf request = {0};
    struct rpc_reply reply;
    buf_put_u8(&request, !peer->boot_us);
    struct learned_range range = {peer->confirmed, peer->merged_until, MESSAGE_BYTES};
    uint64_t reached = learned_store_encode(sync->store, range, &request);
    bool has_reply = gather_ask(task, sync->node, id, METHOD_LEARNED, &request, &reply);
    buf_done(&request);
    if (!has_reply) {
        peer->retry_at = env_mono_ns(sync->node->env) + RETRY_INTERVAL_NS;
        return false;
    }
    struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
    uint64_t boot_us = buf_take_le64(&in);
    if (peer->confirmed && boot_us != peer->boot_us)
        peer->wants_all = true;
    peer->confirmed = reached;
    peer->boot_us = boot_us;
    rpc_reply_done(&reply);
    return true;
}

static void send_changes(struct task *task, struct learned_sync *sync, uint32_t id)
{
    struct peer *peer = &sync->peers[id];
    uint64_t last_change = learned_store_last_change(sync->store);
    if (atomic_exchange(&peer->wants_all, false) || !peer->boot_us) {
        peer->confirmed = 0;
        peer->merged_until = last_change;
    }
    for (bool has_more = true; has_more;)
        has_more = send_message(task, sync, id) && peer->confirmed < last_change;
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
