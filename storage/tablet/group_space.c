/* group_space.c: frees disk space for a replica that cannot catch up because its disk is full.
 *
 * Before it accepts a snapshot, a replica checks that the snapshot fits. If it does not, the node
 * shrinks its WAL. If that is not enough but the replica's own files would make up the difference,
 * it discards them, since the snapshot replaces them anyway. Otherwise it refuses the snapshot with
 * disk_full (53100) before it has written anything, and the leader backs off.
 *
 * Files that another group shares (ranges.md, N8) count too, because that group trims or discards
 * them in turn. Two stale replicas with the same files could otherwise never make room.
 *
 * A replica that has no room to ingest files cannot apply later entries, and those may be the very
 * drops that would make room. It therefore asks the leader which tablets still exist and drops the
 * others early. Replay already allows a drop to be durable ahead of its entry (group_tablets.c).
 *
 *     request  u8 version = 1 | u32 group | u64 index that the leader must have applied
 *     answer   for each tablet, ascending: u64 storage | u16 shard
 */
#include "storage/tablet/group_int.h"

enum {
    LIST_VERSION = 1,
    LIST_TIMEOUT_MS = 2000,
    SHRINK_WAIT_MS = 5 * STORE_UPKEEP_MS,
    SHRINK_POLL_MS = 100,
};

/* ---- room for a snapshot ---- */

struct discard_call {
    struct group *group;
    const struct raft_message *offer;
    uint64_t missing_bytes;
    uint64_t pinned_bytes; /* The snapshot reuses these files, so a discard does not free them. */
    bool is_discarded;
};

/* Deletes the replica's data to make room for a Raft snapshot, if its files occupy at least the
 * number of bytes that are missing. The leader's snapshot offer is checked first, because a delayed
 * duplicate or an offer from a deposed leader must not make a replica delete its data. */
static void discard_if_enough(struct task *task, void *arg)
{
    struct discard_call *call = arg;
    struct group *group = call->group;
    struct raft_status status;
    if (group->stopped || atomic_load(&group->store->stopping))
        return;
    raft_status(group->raft, &status);
    if (status.role == RAFT_FOLLOWER && status.term == call->offer->term &&
        status.leader == call->offer->from && status.last < call->offer->index &&
        group->tablets.lsms.file_bytes >= call->missing_bytes + call->pinned_bytes)
        call->is_discarded = group_discard(task, group);
}

/* Deletes the replica's data if the snapshot in `offer` is of a later epoch, because no part of it
 * may be mixed with the snapshot. Returns false if that is necessary but not possible now. */
static bool discard_if_obsolete(struct task *task, struct group *group,
                                const struct raft_message *offer)
{
    if (!group->applied.index ||
        offer->log_term >> RAFT_EPOCH_SHIFT <= group->applied.complete_term >> RAFT_EPOCH_SHIFT)
        return true;
    /* An offer from a past epoch must not destroy the survivor of the current one. */
    return offer->term >= group->term && offer->term >= atomic_load(&group->route->term_min) &&
           !group->stopped && !atomic_load(&group->store->stopping) && group_discard(task, group);
}

static void discard_old_epoch(struct task *task, void *arg)
{
    struct discard_call *call = arg;
    call->is_discarded = discard_if_obsolete(task, call->group, call->offer);
}

static int clear_old_epoch(struct task *task, struct store *store,
                           const struct store_route_entry *route, const struct raft_message *offer,
                           struct err *err)
{
    struct discard_call call = {.group = route->group, .offer = offer};
    core_call(task, store->runtime->cores[route->core], TASK_BACKGROUND, discard_old_epoch, &call);
    if (call.is_discarded)
        return 0;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "the replica from before the recovery could not be deleted yet");
}

/* Asks the WAL to shrink until `needed` bytes are free in addition to the space reserved for
 * incoming snapshots, and waits at most SHRINK_WAIT_MS. Stores the remaining shortfall in *missing.
 */
static int find_missing(struct task *task, struct store *store, uint64_t needed, uint64_t *missing,
                        struct err *err)
{
    for (uint32_t waited_ms = 0;; waited_ms += SHRINK_POLL_MS) {
        uint64_t free_bytes;
        uint64_t total_bytes;
        int code = fs_free_space(task, store->dir->path, &free_bytes, &total_bytes, err);
        if (code)
            return code;
        uint64_t wanted = needed + atomic_load(&store->copies.incoming_bytes);
        *missing = wanted > free_bytes ? wanted - free_bytes : 0;
        if (!*missing || waited_ms >= SHRINK_WAIT_MS || atomic_load(&store->stopping))
            return 0;
        atomic_store(&store->upkeep.wants_room, true);
        code = task_sleep(task, SHRINK_POLL_MS * UINT64_C(1000000), err);
        if (code)
            return code;
    }
}

int group_make_room(struct task *task, struct store *store, const struct store_route_entry *route,
                    const struct raft_message *offer, uint64_t bytes, uint64_t pinned_bytes,
                    struct err *err)
{
    /* Require some free space beyond the snapshot's size, so that the other Raft groups can go on
     * flushing. The margin is smaller for a small snapshot. */
    uint64_t needed = bytes + (bytes / 8 < STORE_LOG_BYTES ? bytes / 8 : STORE_LOG_BYTES);
    struct discard_call call = {
        .group = route->group, .offer = offer, .pinned_bytes = pinned_bytes};
    if (offer->log_term >> RAFT_EPOCH_SHIFT && clear_old_epoch(task, store, route, offer, err))
        return err->code;
    int code = bytes ? find_missing(task, store, needed, &call.missing_bytes, err) : 0;
    if (!code && call.missing_bytes && !atomic_load(&store->copies.incoming_bytes)) {
        core_call(task, store->runtime->cores[route->core], TASK_BACKGROUND, discard_if_enough,
                  &call);
        if (call.is_discarded)
            code = find_missing(task, store, needed, &call.missing_bytes, err);
    }
    if (code || !call.missing_bytes)
        return code;
    err_set(
        err, ERR_DISK_FULL,
        "node %u does not have enough disk space for a snapshot of group %u: it needs %llu kB more",
        store->node, route->config.group_id,
        (unsigned long long)(call.missing_bytes + 1023) / 1024);
    return err_hint(err, "Free space on the disk of that node. The snapshot is then sent again.");
}

/* ---- tablets that the leader has dropped ---- */

struct list_call {
    struct group *group;
    raft_index index;
    struct buf *out;
    bool is_listed;
};

static void list_tablets(struct task *task, void *arg)
{
    struct list_call *call = arg;
    const struct group *group = call->group;
    call->is_listed = group_is_leader(group) && !group->large.is_running &&
                      group->applied.complete >= call->index;
    for (size_t i = 0; call->is_listed && i < group->tablets.count; i++) {
        buf_put_le64(call->out, group->tablets.items[i]->id.storage);
        buf_put_le16(call->out, group->tablets.items[i]->id.shard);
    }
}

int group_on_list_tablets(struct task *task, void *ctx, const struct rpc_in *in,
                          struct rpc_out *out, struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    uint32_t id = buf_take_le32(&msg);
    struct list_call call = {.index = buf_take_le64(&msg), .out = &out->msg};
    if (msg.bad || version != LIST_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for a list of tablets");
    const struct store_route_entry *route = store ? store_find(store, id) : NULL;
    if (route) {
        call.group = route->group;
        core_call(task, store->runtime->cores[route->core], TASK_BACKGROUND, list_tablets, &call);
    }
    if (!call.is_listed)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this node does not lead group %u, or is behind", id);
    return 0;
}

enum { LIST_ITEM_BYTES = 10 };

/* Drops the local tablets that are missing from the leader's list in `reply`, unless a pending
 * ingestion of a large transaction's files may need them. Returns how many were dropped. The local
 * list and the leader's are both sorted and are traversed backward. */
static uint32_t drop_unlisted(struct group_apply *apply, const struct rpc_reply *reply)
{
    struct group *group = apply->group;
    const struct group_machine_ops *machine = group->store->config.machine;
    size_t listed = reply->msg_len / LIST_ITEM_BYTES;
    size_t before = group->tablets.count;
    for (size_t i = before; i-- > 0;) {
        struct tablet_id id = group->tablets.items[i]->id;
        int order = -1;
        for (; listed > 0; listed--) {
            const uint8_t *item = reply->msg + (listed - 1) * LIST_ITEM_BYTES;
            order = tablet_id_compare((struct tablet_id){load_le64(item), load_le16(item + 8)}, id);
            if (order <= 0)
                break;
        }
        if (order != 0 && !machine->may_adopt_from(group->machine, id.storage))
            group_tablet_drop(apply, id.storage, id.shard);
    }
    return (uint32_t)(before - group->tablets.count);
}

void group_drop_ahead(struct group_apply *apply)
{
    struct group *group = apply->group;
    struct store *store = group->store;
    if (!group->leader_node || group->leader_node == store->node)
        return;
    struct buf msg = {0};
    buf_put_u8(&msg, LIST_VERSION);
    buf_put_le32(&msg, group->id);
    buf_put_le64(&msg, apply->index);
    struct rpc_call call = {.to = group->leader_node,
                            .method = STORE_METHOD_TABLETS,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len,
                            .timeout_ns = LIST_TIMEOUT_MS * UINT64_C(1000000)};
    struct rpc_reply reply;
    /* A failure is ignored, because the caller repeats the request while it waits for disk space.
     */
    struct err unanswered;
    int code = rpc_call(apply->task, store->rpc, &call, &reply, &unanswered);
    buf_done(&msg);
    if (code)
        return;
    bool is_valid = reply.msg_len % LIST_ITEM_BYTES == 0 && !group->stopped;
    uint32_t dropped = is_valid ? drop_unlisted(apply, &reply) : 0;
    rpc_reply_done(&reply);
    if (dropped && store->log)
        log_event(store->log, LOG_INFO, "tablets_dropped_early", LOG_U64("group", group->id),
                  LOG_U64("tablets", dropped));
}
