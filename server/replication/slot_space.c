/* slot_space.c: measures the disks of a group's replicas. The request is empty.
 *
 *     response  0 le64 free bytes   8 le64 allowed bytes   16 le64 bytes of the journal
 */
#include "server/replication/slot_space.h"

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/rpc/rpc.h"
#include "storage/kv_journal.h"
#include "storage/tablet/store.h"

enum { METHOD_DISK = 187, DISK_SHARE = 10, ANSWER_NS = 2000000000 };

static int weigh_journal(struct task *task, struct store *store, uint64_t *bytes, struct err *err)
{
    struct store_group_status *groups = NULL;
    struct arena arena;
    size_t count = 0;
    arena_init(&arena, NULL);
    int rc = store_status(task, store, &arena, &groups, &count, err);
    *bytes = 0;
    for (size_t g = 0; !rc && g < count; g++)
        for (uint32_t i = 0; i < groups[g].n_tablets; i++)
            if (kv_journal_is_segment(groups[g].tablets[i].storage))
                *bytes += groups[g].tablets[i].bytes;
    arena_done(&arena);
    return rc;
}

int slot_space_measure(struct task *task, const struct sql_node *node, bool weighs_journal,
                       struct slot_disk *out, struct err *err)
{
    uint64_t free_bytes = 0, total_bytes = 0;
    int rc = fs_free_space(task, node->store_path, &free_bytes, &total_bytes, err);
    *out = (struct slot_disk){store_is_disk_full(node->store) ? 0 : free_bytes,
                              total_bytes / DISK_SHARE, UINT64_MAX};
    return rc || !weighs_journal ? rc : weigh_journal(task, node->store, &out->journal_bytes, err);
}

static int serve_disk(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct slot_disk disk;
    if (in->msg_len || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for disk space");
    int rc = slot_space_measure(task, node, true, &disk, err);
    buf_put_le64(&out->msg, disk.free_bytes);
    buf_put_le64(&out->msg, disk.allowed_bytes);
    buf_put_le64(&out->msg, disk.journal_bytes);
    return rc;
}

void slot_space_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_DISK, "slot_disk", serve_disk, node);
}

/* A live node that does not answer counts as having room. */
static const struct slot_disk *find_disk(struct task *task, struct slot_space *space, uint32_t id)
{
    struct sql_node *node = space->node;
    struct rpc_call call = {
        .to = id, .method = METHOD_DISK, .cls = RPC_STATEMENT, .timeout_ns = ANSWER_NS};
    struct slot_disk *disk = &space->disks[id];
    struct rpc_reply reply;
    struct err silence;
    if (!store_node_alive(node->store, id))
        return NULL;
    if (!node_set_has(space->asked, id) && !rpc_call(task, node->rpc, &call, &reply, &silence)) {
        struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
        disk->free_bytes = buf_take_le64(&in);
        disk->allowed_bytes = buf_take_le64(&in);
        disk->journal_bytes = buf_take_le64(&in);
        rpc_reply_done(&reply);
    }
    node_set_add(&space->asked, id);
    return disk;
}

enum slot_shortage slot_space_judge(const struct slot_disk *const *replicas, uint32_t count,
                                    uint64_t lag_bytes, bool limits_share)
{
    uint32_t majority = count / 2 + 1, live_count = 0, filled_count = 0, exceeded_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct slot_disk *disk = replicas[i];
        if (!disk)
            continue;
        uint64_t kept = lag_bytes < disk->journal_bytes ? lag_bytes : disk->journal_bytes;
        /* The rest of the journal is freed first, because only slower slots can need it. */
        uint64_t spare = disk->free_bytes + (disk->journal_bytes - kept);
        live_count++;
        filled_count += kept >= (uint64_t)OPTIMIZATION(slot_useful_bytes) && kept > spare;
        exceeded_count += limits_share && kept > disk->allowed_bytes;
    }
    if (live_count >= majority && live_count - filled_count < majority)
        return SLOT_FILLS_DISK;
    return exceeded_count >= majority ? SLOT_EXCEEDS_SHARE : SLOT_FITS;
}

int slot_space_check(struct task *task, struct slot_space *space, uint64_t lag_bytes,
                     enum slot_shortage *out, struct err *err)
{
    struct store *store = space->node->store;
    bool limits_share = space->node->defaults->s.max_slot_wal_keep_size < 0;
    struct slot_disk own;
    const struct slot_disk *replicas[STORE_REPLICAS_MAX] = {&own};
    struct store_route route;
    int rc = slot_space_measure(task, space->node, false, &own, err);
    own.journal_bytes = lag_bytes; /* The worst case spares most checks the weighing. */
    *out = SLOT_FITS;
    if (rc || slot_space_judge(replicas, 1, lag_bytes, limits_share) == SLOT_FITS)
        return rc;
    replicas[0] = find_disk(task, space, store_node_id(store));
    if (slot_space_judge(replicas, 1, lag_bytes, limits_share) == SLOT_FITS)
        return 0;
    for (uint32_t group = 1; *out == SLOT_FITS && group <= store_group_count(store); group++) {
        if (!store_group(store, group) || !store_route(store, group, &route))
            continue;
        for (uint32_t i = 0; i < route.n_replicas; i++)
            replicas[i] = find_disk(task, space, route.nodes[i]);
        *out = slot_space_judge(replicas, route.n_replicas, lag_bytes, limits_share);
    }
    return 0;
}
