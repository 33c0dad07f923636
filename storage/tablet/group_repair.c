/* group_repair.c: repairs a corrupt tablet from another replica, so that corruption never takes
 * down the node or the Raft group.
 *
 * A tablet file can be unreadable because of a checksum mismatch, a bad sector or a missing file. A
 * reader, a compaction or the scrubber detects this. The Raft log, the votes and the state store
 * are unaffected, so the replica remains a voter. It transfers leadership if a healthy replica
 * exists, and rebuilds the tablet from any replica that can read all of its own files:
 *
 *     corrupt replica                                        healthy replica
 *     flushes, and notes that all entries up to i are in files
 *        ── COPY  u8 version = 1 | u32 group | u64 storage | u16 shard | u64 i ──>
 *                                                            waits until it has applied i, flushes
 *        <── tablet_stream.h: TABLET, its files, END ──      verifies each file, then sends it
 *     replaces its data up to i with these files (lsm_repair.c)
 *
 * The Raft index i ensures that there is no gap. The received files contain at least all entries up
 * to i, and everything that the corrupt replica has in memory or has flushed since is newer than i.
 */
#include <stdlib.h>

#include "storage/lsm/lsm_trim.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/tablet_stream.h"

enum {
    COPY_VERSION = 1,
    /* How long the replica that supplies a tablet waits to apply its Raft log up to the requested
     * index. */
    COPY_WAIT_MS = 5000,
    REPAIR_LAG_MS = 10,
    REPAIR_WAIT_MS = 500,
    REPAIR_WAIT_MS_MAX = 64000,
    PASS_WAIT_US = 4000000,
    PASS_WAIT_US_MAX = 64000000,
};

/* ---- transferring leadership away from a corrupt replica ---- */

static bool transfer_to_any_replica(struct task *task, struct group *group)
{
    const struct store *store = group->store;
    struct node_set left = group_others(group);
    /* Try the other replicas in circular order, so that leadership moves on past replicas that are
     * also corrupt. */
    for (uint32_t node = store->node; !node_set_is_empty(left) && group->role == RAFT_LEADER;) {
        node = node_set_next_round(left, node);
        node_set_remove(&left, node);
        struct err err;
        bool moved = false;
        if (store_node_alive(store, node) && group_transfer(task, group, node, &moved, &err) != 0)
            break;
    }
    return group->role != RAFT_LEADER;
}

/* Writes a server log event for each corrupt tablet of the group. A tablet is reported only once,
 * however long it stays corrupt. */
static void log_corruption(struct group *group)
{
    for (size_t i = 0; group->store->log && i < group->tablets.count; i++) {
        struct group_tablet *tablet = group->tablets.items[i];
        struct lsm_damage damage;
        bool damaged = lsm_damage_get(tablet->lsm, &damage);
        if (damaged && !tablet->damage_told)
            log_event(group->store->log, LOG_ERROR, "tablet_damaged", LOG_U64("group", group->id),
                      LOG_U64("storage", tablet->id.storage), LOG_U64("shard", tablet->id.shard),
                      LOG_TEXT("file", damage.path), LOG_U64("offset", damage.offset));
        tablet->damage_told = damaged;
    }
}

bool group_pass_on(struct task *task, struct group *group)
{
    group->busy++;
    log_corruption(group);
    while (group->repair.is_passing && !group->stopped)
        if (wait_queue_wait(task, &group->changed, TASK_FOREVER) == PARK_CANCELED)
            break;
    bool elsewhere = group->role != RAFT_LEADER;
    uint64_t now_us = store_now_us(group->store);
    if (!elsewhere && !group->repair.is_passing && !group->stopped &&
        now_us >= group->repair.pass_after_us) {
        group->repair.is_passing = true;
        elsewhere = transfer_to_any_replica(task, group);
        group->repair.is_passing = false;
        group->repair.pass_wait_us = !group->repair.pass_wait_us ? PASS_WAIT_US
                                     : group->repair.pass_wait_us < PASS_WAIT_US_MAX
                                         ? 2 * group->repair.pass_wait_us
                                         : PASS_WAIT_US_MAX;
        group->repair.pass_after_us = store_now_us(group->store) + group->repair.pass_wait_us;
        wait_queue_wake_all(&group->changed);
    }
    group_spawned_end(group);
    return elsewhere;
}

/* ---- fetching a tablet ---- */

static int open_copy(struct task *task, struct group *group, struct tablet_id id, uint64_t index,
                     uint32_t node, struct rpc_stream **stream, struct err *err)
{
    struct buf msg = {0};
    buf_put_u8(&msg, COPY_VERSION);
    buf_put_le32(&msg, group->id);
    buf_put_le64(&msg, id.storage);
    buf_put_le16(&msg, id.shard);
    buf_put_le64(&msg, index);
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_COPY,
                            .cls = RPC_BULK,
                            .msg = msg.data,
                            .msg_len = msg.len};
    int rc = rpc_stream_open(task, group->store->rpc, &call, stream, err);
    buf_done(&msg);
    return rc;
}

static int check_copy(const struct tablets_in *in, struct tablet_id id, uint64_t index,
                      struct err *err)
{
    const struct received_tablet *got = in->tablets;
    if (in->n_tablets == 1 && tablet_id_compare(got->id, id) == 0 && got->flushed >= index)
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED, "received a different tablet than was requested");
}

/* The rows that a leader has written ahead may be in the files that a repair replaces. */
static bool is_ahead(const struct group *group)
{
    const struct group_machine_ops *machine = group->store->config.machine;
    return machine->is_ahead && machine->is_ahead(group->machine);
}

static int repair_from(struct task *task, struct group *group, struct lsm *lsm, uint32_t node,
                       struct err *err)
{
    struct store *store = group->store;
    struct tablet_id id = lsm_id(lsm);
    struct rpc_stream *stream = NULL;
    uint64_t index;
    int rc = lsm_mend_begin(task, lsm, &index, err);
    if (rc)
        return rc;
    group->repair.tablet_count++;
    struct tablets_in in;
    tablets_in_init(&in, store);
    tablets_in_expect(&in, 1);
    rc = open_copy(task, group, id, index, node, &stream, err);
    if (!rc)
        rc = tablets_in_receive(task, &in, stream, err);
    if (!rc)
        rc = check_copy(&in, id, index, err);
    /* Wait until this replica has applied every entry that the received files contain. If the files
     * were installed earlier, the tablet would skip those entries, including their schema changes.
     */
    while (!rc && (group->applied.complete < in.tablets->flushed || is_ahead(group)) &&
           !group->stopped && !group->snapshot.is_installing && !lsm_repair_is_outdated(lsm))
        group_pause(task, group, REPAIR_LAG_MS);
    if (!rc && group->stopped)
        rc = err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    /* Give up, because the installation of a Raft snapshot is waiting for this repair to end. */
    else if (!rc && group->snapshot.is_installing)
        rc = err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                     "the tablet is being replaced by a snapshot");
    if (!rc && in.tablets->n_files && store_has_bug(store, STORE_BUG_MEND_SHORT))
        in.tablets->n_files--;
    lsm_history_expect_files(lsm, hlc_now(&store->hlc));
    if (!rc)
        rc = lsm_mend_finish(task, lsm, in.tablets->files, in.tablets->n_files, in.tablets->flushed,
                             err);
    if (!rc)
        lsm_trim_request(lsm, group->applied.complete);
    /* Keep the files if the store has failed. After a failed manifest commit, only crash recovery
     * can tell whether they belong to the tablet. */
    tablets_in_done(task, &in, !rc || atomic_load(&store->failed));
    if (stream)
        rpc_stream_close(task, stream);
    lsm_mend_end(lsm);
    group->repair.tablet_count--;
    return rc;
}

static struct group_tablet *find_damaged(const struct group *group)
{
    for (size_t i = 0; i < group->tablets.count; i++)
        if (lsm_is_damaged(group->tablets.items[i]->lsm))
            return group->tablets.items[i];
    return NULL;
}

static void log_repair_result(const struct group *group, struct tablet_id id, uint32_t node, int rc,
                              const struct err *err)
{
    if (!group->store->log)
        return;
    if (rc)
        log_event(group->store->log, LOG_WARN, "tablet_mend_failed", LOG_U64("group", group->id),
                  LOG_U64("storage", id.storage), LOG_U64("shard", id.shard), LOG_U64("from", node),
                  LOG_ERR(err));
    else
        log_event(group->store->log, LOG_WARN, "tablet_mended", LOG_U64("group", group->id),
                  LOG_U64("storage", id.storage), LOG_U64("shard", id.shard),
                  LOG_U64("from", node));
}

/* Tries to repair the tablet from each other replica in turn. Returns true if the tablet was
 * repaired or has been dropped. */
static bool repair_tablet(struct task *task, struct group *group, struct group_tablet *tablet)
{
    struct store *store = group->store;
    bool done = false;
    group_tablet_use(tablet);
    for (uint32_t node = 0; !done && (node = node_set_next(group_others(group), node));) {
        if (group->stopped || group->snapshot.is_installing)
            break;
        struct err err;
        if (!store_node_alive(store, node))
            continue;
        err_clear(&err);
        int rc = repair_from(task, group, tablet->lsm, node, &err);
        log_repair_result(group, tablet->id, node, rc, &err);
        done = !rc || tablet->dropped;
    }
    group_tablet_unuse(tablet);
    return done;
}

static void run_repair(struct task *task, void *arg)
{
    struct group *group = arg;
    struct group_tablet *tablet;
    uint64_t wait_ms = REPAIR_WAIT_MS;
    while (!group->stopped && (tablet = find_damaged(group))) {
        (void)group_pass_on(task, group);
        /* The tablet may have been dropped during the leadership transfer. */
        tablet = find_damaged(group);
        if (!tablet || repair_tablet(task, group, tablet)) {
            wait_ms = REPAIR_WAIT_MS;
            continue;
        }
        group_pause(task, group, wait_ms);
        wait_ms = wait_ms < REPAIR_WAIT_MS_MAX ? 2 * wait_ms : REPAIR_WAIT_MS_MAX;
    }
    group->repair.pass_wait_us = group->repair.pass_after_us = 0;
    group->repair.task = NULL;
    group_spawned_end(group);
}

void group_mend_start(struct group *group)
{
    log_corruption(group);
    if (group->stopped || group->repair.task || node_set_is_empty(group_others(group)) ||
        !find_damaged(group))
        return;
    group->repair.task = group_spawn(group, "mend", run_repair, group);
}

int group_tablet_refetch(struct task *task, struct group *group, struct tablet_id id,
                         uint32_t source, struct err *err)
{
    struct group_tablet *tablet = group_tablet_find(group, id);
    if (group->stopped || group->snapshot.is_installing || !tablet)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this replica is behind, or has no such tablet");
    if (group->repair.task) {
        err_set(err, ERR_OBJECT_IN_USE, "this replica is already fetching a tablet");
        return err_hint(err, "Try again when \"cairnctl status\" reports no corruption.");
    }
    group->repair.task = task;
    group_tablet_use(tablet);
    int rc = repair_from(task, group, tablet->lsm, source, err);
    log_repair_result(group, id, source, rc, err);
    group_tablet_unuse(tablet);
    group->repair.task = NULL;
    group_mend_start(group);
    return rc;
}

/* ---- serving a tablet to another replica ---- */

struct copy_request {
    struct group *group;
    struct tablet_id id;
    uint64_t index;
    struct sent_tablet sent;
    struct err *err;
    int rc;
};

/* Flushes all applied entries of the requested tablet to files and pins these files for sending.
 * Runs on the core that owns the Raft group. */
static void pin_copy(struct task *task, void *arg)
{
    struct copy_request *c = arg;
    struct group *group = c->group;
    mono_ns until = env_mono_ns(group->store->env) + COPY_WAIT_MS * UINT64_C(1000000);
    group->busy++;
    while ((group->applied.complete < c->index || group->snapshot.is_installing) &&
           !group->stopped && wait_queue_wait(task, &group->changed, until) == PARK_WOKEN)
        ;
    struct group_tablet *tablet = group_tablet_find(group, c->id);
    if (group->stopped || group->snapshot.is_installing || group->applied.complete < c->index ||
        !tablet) {
        c->rc = err_set(c->err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "this replica is behind, or has no such tablet");
    } else {
        raft_index applied = group->applied.complete;
        group_tablet_use(tablet);
        c->rc = lsm_flush(task, tablet->lsm, c->err);
        if (!c->rc && tablet->dropped)
            c->rc = err_set(c->err, ERR_UNDEFINED_OBJECT, "the tablet was dropped concurrently");
        if (!c->rc)
            tablet_pin(tablet->lsm, applied, &c->sent);
        group_tablet_unuse(tablet);
    }
    group_spawned_end(group);
}

static int send_copy(struct task *task, struct store *store, const struct rpc_in *in,
                     struct rpc_stream *stream, struct err *err)
{
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    uint32_t id = buf_take_le32(&msg);
    struct copy_request c = {.err = err};
    c.id.storage = buf_take_le64(&msg);
    c.id.shard = buf_take_le16(&msg);
    c.index = buf_take_le64(&msg);
    if (msg.bad || version != COPY_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for a tablet");
    const struct store_route_entry *route = store_find(store, id);
    if (!route)
        return err_set(err, ERR_UNDEFINED_OBJECT, "group %u has no replica on this node", id);
    c.group = route->group;
    core_call(task, store->runtime->cores[route->core], TASK_BACKGROUND, pin_copy, &c);
    if (c.rc)
        return c.rc;
    int rc = tablet_send(task, stream, &c.sent, store, err);
    if (!rc)
        rc = tablet_send_end(task, stream, err);
    tablet_unpin(&c.sent);
    return rc;
}

int group_on_copy(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_stream *stream,
                  struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    if (!store)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");
    return send_copy(task, store, in, stream, err);
}
