/* group_repair.c: damage costs a replica, never a node or the group.
 *
 * A file of a tablet that cannot be read (a bad sum, a bad sector, no file) is found by whoever
 * needs it: a reader, a compaction, the scrubber. Log, votes and state store are as good as ever,
 * so the replica goes on as a voter. But somebody else leads, if there is a whole copy, and the
 * tablet is made anew from the files of any replica that can read all of its own:
 *
 *     damaged replica                                        another one
 *     flushes, remembers that all up to i is in files
 *        ── COPY  u8 version = 1 | u32 group | u64 storage | u16 shard | u64 i ──>
 *                                                            waits until it has applied i, flushes
 *        <── tablet_stream.h: TABLET, its files, END ──      checks each file, then sends it
 *     puts them in place of what it had up to i (lsm_repair.c)
 *
 * i is what makes the two fit: what the damaged replica holds in memory or flushed since is newer
 * than i, and the files hold at least everything up to it.
 */
#include <stdlib.h>

#include "storage/tablet/group_int.h"
#include "storage/tablet/tablet_stream.h"

enum {
    COPY_VERSION = 1,
    COPY_WAIT_MS = 5000, /* for entries that the asked replica has not applied yet */
    MEND_LAG_MS = 10,
    MEND_WAIT_MS = 500,
    MEND_WAIT_MS_MAX = 64000,
    PASS_WAIT_US = 4000000,
    PASS_WAIT_US_MAX = 64000000,
};

/* ---- who leads ---- */

static bool pass_to_others(struct task *task, struct group *group)
{
    const struct store *store = group->store;
    node_set left = group_others(group);
    /* In turn, so that it gets past others with damage of their own. */
    for (uint32_t node = store->node; left && group->role == RAFT_LEADER;) {
        node = node_set_next_round(left, node);
        left &= ~node_set_of(node);
        struct err err;
        bool moved = false;
        if (store_node_alive(store, node) && group_transfer(task, group, node, &moved, &err) != 0)
            break;
    }
    return group->role != RAFT_LEADER;
}

/* Each damage is told once, however long it lasts. */
static void tell_damage(struct group *group)
{
    for (size_t i = 0; group->store->log && i < group->n_tablets; i++) {
        struct group_tablet *tablet = group->tablets[i];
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
    tell_damage(group);
    while (group->passing && !group->stopped)
        if (wait_queue_wait(task, &group->changed, TASK_FOREVER) == PARK_CANCELED)
            break;
    bool elsewhere = group->role != RAFT_LEADER;
    uint64_t now_us = store_now_us(group->store);
    if (!elsewhere && !group->passing && !group->stopped && now_us >= group->pass_after_us) {
        group->passing = true;
        elsewhere = pass_to_others(task, group);
        group->passing = false;
        group->pass_wait_us = !group->pass_wait_us                     ? PASS_WAIT_US
                              : group->pass_wait_us < PASS_WAIT_US_MAX ? 2 * group->pass_wait_us
                                                                       : PASS_WAIT_US_MAX;
        group->pass_after_us = store_now_us(group->store) + group->pass_wait_us;
        wait_queue_wake_all(&group->changed);
    }
    group_spawned_end(group);
    return elsewhere;
}

/* ---- asking ---- */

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
    const struct got_tablet *got = in->tablets;
    if (in->n_tablets == 1 && tablet_id_compare(got->id, id) == 0 && got->flushed >= index)
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED, "another tablet came than was asked for");
}

static int mend_from(struct task *task, struct group *group, struct lsm *lsm, uint32_t node,
                     struct err *err)
{
    struct store *store = group->store;
    struct tablet_id id = lsm_id(lsm);
    struct rpc_stream *stream = NULL;
    uint64_t index;
    int rc = lsm_mend_begin(task, lsm, &index, err);
    if (rc)
        return rc;
    struct tablets_in in;
    tablets_in_init(&in, store->lsm, &store->stopping);
    tablets_in_expect(&in, 1);
    rc = open_copy(task, group, id, index, node, &stream, err);
    if (!rc)
        rc = tablets_in_receive(task, &in, stream, err);
    if (!rc)
        rc = check_copy(&in, id, index, err);
    /* Entries up to there would pass the tablet by, and changes of its schema with them. */
    while (!rc && group->complete < in.tablets->flushed && !group->stopped && !group->installing)
        group_pause(task, group, MEND_LAG_MS);
    if (!rc && group->stopped)
        rc = err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    else if (!rc && group->installing) /* and waits for this to end */
        rc = err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "a snapshot replaces the tablet");
    if (!rc && in.tablets->n_files && store_has_bug(store, STORE_BUG_MEND_SHORT))
        in.tablets->n_files--;
    if (!rc)
        rc = lsm_mend_finish(task, lsm, in.tablets->files, in.tablets->n_files, in.tablets->flushed,
                             err);
    /* After a failed commit only recovery knows whose the files are. */
    tablets_in_done(task, &in, !rc || atomic_load(&store->failed));
    if (stream)
        rpc_stream_close(task, stream);
    lsm_mend_end(lsm);
    return rc;
}

static struct group_tablet *find_damaged(const struct group *group)
{
    for (size_t i = 0; i < group->n_tablets; i++)
        if (lsm_is_damaged(group->tablets[i]->lsm))
            return group->tablets[i];
    return NULL;
}

static void note_mending(const struct group *group, struct tablet_id id, uint32_t node, int rc,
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

/* True: whole again, or gone. */
static bool mend(struct task *task, struct group *group, struct group_tablet *tablet)
{
    struct store *store = group->store;
    bool done = false;
    group_tablet_use(tablet);
    for (uint32_t node = 0; !done && (node = node_set_next(group_others(group), node));) {
        if (group->stopped || group->installing)
            break;
        struct err err;
        if (!store_node_alive(store, node) ||
            rpc_version_of(store->rpc, node).level < STORE_COPY_LEVEL)
            continue;
        err_clear(&err);
        int rc = mend_from(task, group, tablet->lsm, node, &err);
        note_mending(group, tablet->id, node, rc, &err);
        done = !rc || tablet->dropped;
    }
    group_tablet_unuse(tablet);
    return done;
}

static void run_mending(struct task *task, void *arg)
{
    struct group *group = arg;
    struct group_tablet *tablet;
    uint64_t wait_ms = MEND_WAIT_MS;
    while (!group->stopped && (tablet = find_damaged(group))) {
        (void)group_pass_on(task, group);
        tablet = find_damaged(group); /* it may have been dropped meanwhile */
        if (!tablet || mend(task, group, tablet)) {
            wait_ms = MEND_WAIT_MS;
            continue;
        }
        group_pause(task, group, wait_ms);
        wait_ms = wait_ms < MEND_WAIT_MS_MAX ? 2 * wait_ms : MEND_WAIT_MS_MAX;
    }
    group->pass_wait_us = group->pass_after_us = 0;
    group->mender = NULL;
    group_spawned_end(group);
}

void group_mend_start(struct group *group)
{
    tell_damage(group);
    if (group->stopped || group->mender || !group_others(group) || !find_damaged(group))
        return;
    group->mender = group_spawn(group, "mend", run_mending, group);
}

int group_tablet_refetch(struct task *task, struct group *group, struct tablet_id id,
                         uint32_t source, struct err *err)
{
    struct group_tablet *tablet = group_tablet_find(group, id);
    if (group->stopped || group->installing || !tablet)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this replica is behind, or has no such tablet");
    if (group->mender) {
        err_set(err, ERR_OBJECT_IN_USE, "this replica is already fetching a tablet");
        return err_hint(err, "Try again when \"cairnctl status\" reports no damage.");
    }
    group->mender = task;
    group_tablet_use(tablet);
    int rc = mend_from(task, group, tablet->lsm, source, err);
    note_mending(group, id, source, rc, err);
    group_tablet_unuse(tablet);
    group->mender = NULL;
    group_mend_start(group);
    return rc;
}

/* ---- answering ---- */

struct copying {
    struct group *group;
    struct tablet_id id;
    uint64_t index;
    struct sent_tablet sent;
    struct err *err;
    int rc;
};

/* On the group's core: everything up to what is applied now into files, and these pinned. */
static void pin_copy(struct task *task, void *arg)
{
    struct copying *c = arg;
    struct group *group = c->group;
    mono_ns until = env_mono_ns(group->store->env) + COPY_WAIT_MS * UINT64_C(1000000);
    group->busy++;
    while ((group->complete < c->index || group->installing) && !group->stopped &&
           wait_queue_wait(task, &group->changed, until) == PARK_WOKEN)
        ;
    struct group_tablet *tablet = group_tablet_find(group, c->id);
    if (group->stopped || group->installing || group->complete < c->index || !tablet) {
        c->rc = err_set(c->err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "this replica is behind, or has no such tablet");
    } else {
        raft_index applied = group->complete;
        group_tablet_use(tablet);
        c->rc = lsm_flush(task, tablet->lsm, c->err);
        if (!c->rc && tablet->dropped)
            c->rc = err_set(c->err, ERR_UNDEFINED_OBJECT, "the tablet was dropped meanwhile");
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
    struct copying c = {.err = err};
    c.id.storage = buf_take_le64(&msg);
    c.id.shard = buf_take_le16(&msg);
    c.index = buf_take_le64(&msg);
    if (msg.bad || version != COPY_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for a tablet");
    const struct store_route_entry *route = store_find(store, id);
    if (!route)
        return err_set(err, ERR_UNDEFINED_OBJECT, "group %u has no replica here", id);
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
