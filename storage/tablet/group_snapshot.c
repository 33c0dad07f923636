/* group_snapshot.c: a whole group from one replica to another.
 *
 * One stream on the bulk connection. It begins with a fresh checkpoint of the sender, followed by
 * the files of every tablet as they are then (they may be ahead of the checkpoint; replay leaves
 * that alone, as after a crash). The receiver writes the files beside its own, and only when all of
 * it is there and verified asks raft whether it still wants it. After a stream has broken, the
 * sender waits longer each time when one of its files could not be read or the receiver had no room
 * (group_space.c).
 *
 *     offer     u8 version = 1 | u32 group | u32 tablets | sized raft SNAPSHOT message (raft_msg.h)
 *               u64 bytes of all files
 *     elements  tablet_stream.h
 *
  * A broken transfer resumes (snapshot_inbox.h), so the elements follow this exchange:
 *
  *     opening   u8 version = 2 | u32 group | u64 term | u8 the transfer may wait for its turn
 *     receiver  u8 3 if the transfer has to wait, which ends the stream; or
 *               u8 0; payload: the raft message of an earlier leader's running transfer, if any
 *     sender    u8 0; payload: its own raft message for that transfer, which ends the stream; or
 *               the offer; payload: the file list
 *     receiver  u8 0; payload: the answer to the file list
 */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "raft/raft_quorum.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_retention.h"
#include "storage/tablet/place.h"
#include "storage/tablet/snapshot_inbox.h"
#include "storage/tablet/tablet_stream.h"

/* A message's first byte. */
enum { NO_OFFER = 0, SNAPSHOT_VERSION = 1, RESUMABLE_VERSION = 2, NO_TURN = 3 };
enum { ATTEMPT_WAIT_MS = 250, SPACE_CHECK_US = 1000000 };
enum { SNAPSHOT_WAIT_MS = 1000, SNAPSHOT_WAIT_MS_MAX = 64000 };
enum { NO_ROOM_WAIT_MS_MAX = 8000 }; /* A refusal is cheap, and room may come at any moment. */

static int refuse(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "malformed snapshot");
}

/* Returns whether a transfer has failed because of the connection or a restart. */
static bool is_interruption(int rc)
{
    return rc == ERR_CONNECTION_FAILURE || rc == ERR_CONNECTION_DOES_NOT_EXIST ||
           rc == ERR_QUERY_CANCELED || rc == ERR_ADMIN_SHUTDOWN || rc == ERR_CANNOT_CONNECT_NOW;
}

static int send_payload(struct task *task, struct rpc_stream *stream, const struct buf *payload,
                        struct err *err)
{
    return rpc_stream_send(task, stream, &(uint8_t){NO_OFFER}, 1, payload->data, payload->len, err);
}

static int receive_element(struct task *task, struct rpc_stream *stream, struct rpc_in *got,
                           struct err *err)
{
    enum rpc_recv_result result;
    int rc = rpc_stream_recv(task, stream, &result, got, err);
    return !rc && (result != RPC_GOT || !got->msg_len) ? refuse(err) : rc;
}

static int decode_message(const uint8_t *bytes, size_t len, struct raft_message *out,
                          struct err *err)
{
    size_t used;
    int rc = raft_message_decode(bytes, len, out, &used, err);
    return !rc && out->kind != RAFT_MSG_SNAPSHOT ? refuse(err) : rc;
}

/* ---- sending ---- */

struct sending {
    struct group *group;
    struct raft_snapshot_request request;
    struct raft_snapshot_meta meta;
    struct buf state;
    struct sent_tablet *tablets;
    size_t n_tablets;
    struct rpc_stream *stream;
    struct buf kept; /* The receiver's answer to the file list. */
    struct sending *next;
    raft_term term;
    bool is_waiting;    /* The receiver had no turn for the last attempt. */
    uint64_t broken_us; /* When the last attempt ended that the receiver had accepted, or 0. */
    uint64_t space_check_us;
};

/* A deposed leader goes on sending, but its Raft instance no longer waits for the outcome. */
static bool is_current(const struct sending *s)
{
    return !s->group->stopped && s->group->role == RAFT_LEADER && s->group->term == s->term;
}

static bool is_large(const struct group *group)
{
    return group->tablets.lsms.file_bytes >= (uint64_t)OPTIMIZATION(large_snapshot_bytes);
}

/* Returns the size of the files that only this snapshot still keeps on the disk. */
static uint64_t count_obsolete_bytes(const struct sending *s)
{
    struct manifest *manifest = lsm_node_manifest(s->group->store->lsm);
    uint64_t bytes = 0;
    for (size_t i = 0; i < s->n_tablets; i++) {
        size_t n_files;
        const struct manifest_file *files = lsm_snapshot_files(s->tablets[i].files, &n_files);
        for (size_t k = 0; k < n_files; k++)
            bytes += manifest_has_file(manifest, files[k].number) ? 0 : files[k].size_bytes;
    }
    return bytes;
}

/* Fails if compacted files that the snapshot pins are about to fill the disk. A lack of space alone
 * is no reason to stop, because the transfer may be what relieves this node. */
static int check_space(struct task *task, void *arg, struct err *err)
{
    struct sending *s = arg;
    struct store *store = s->group->store;
    if (store_now_us(store) < s->space_check_us)
        return 0;
    s->space_check_us = store_now_us(store) + SPACE_CHECK_US;

    uint64_t obsolete_bytes = count_obsolete_bytes(s), free_bytes, total_bytes;
    if (obsolete_bytes <= store->config.log_bytes_max)
        return 0;
    int rc = fs_free_space(task, store->dir->path, &free_bytes, &total_bytes, err);
    if (rc || free_bytes >= obsolete_bytes)
        return rc;
    return err_set(err, ERR_DISK_FULL,
                   "node %u needs the disk space of the outdated files in a snapshot of group %u",
                   store->node, s->group->id);
}

/* No wait: tablets and flushed indexes of one moment. */
static void pin_tablets(struct sending *s)
{
    struct group *group = s->group;
    s->tablets = mem_zalloc(group->tablets.count + 1, sizeof *s->tablets);
    for (size_t i = 0; i < group->tablets.count; i++) {
        tablet_pin(group->tablets.items[i]->lsm, s->meta.index, &s->tablets[s->n_tablets++]);
        s->tablets[i].before_file = check_space;
        s->tablets[i].arg = s;
    }
}

static uint64_t count_bytes(const struct sending *s)
{
    uint64_t bytes = s->state.len;
    for (size_t i = 0; i < s->n_tablets; i++) {
        size_t n_files;
        const struct manifest_file *files = lsm_snapshot_files(s->tablets[i].files, &n_files);
        for (size_t k = 0; k < n_files; k++)
            bytes += files[k].size_bytes;
    }
    return bytes;
}

/* Encodes what raft at the receiver will be asked. */
static int encode_message(const struct sending *s, struct buf *out, struct err *err)
{
    struct raft_message message;
    if (!is_current(s) || !raft_snapshot_message(s->group->raft, s->request.to, &s->meta, &message))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this node is no longer the leader");
    raft_message_encode(&message, buf_extend(out, raft_message_encoded_size(&message)));
    return 0;
}

static int open_stream(struct task *task, struct sending *s, const struct buf *msg, struct err *err)
{
    struct rpc_call call = {.to = s->request.to_node,
                            .method = STORE_METHOD_SNAPSHOT,
                            .cls = RPC_BULK,
                            .msg = msg->data,
                            .msg_len = msg->len};
    return rpc_stream_open(task, s->group->store->rpc, &call, &s->stream, err);
}

/* Sends the offer on an open stream, and learns which files the receiver has kept. */
static int offer_files(struct task *task, struct sending *s, const struct buf *offer,
                       struct err *err)
{
    struct buf list = {0};
    struct rpc_in got;
    size_t n_files = 0;
    for (size_t i = 0; i < s->n_tablets; i++)
        n_files += tablet_list_files(&s->tablets[i], &list);
    int rc = rpc_stream_send(task, s->stream, offer->data, offer->len, list.data, list.len, err);
    buf_done(&list);
    if (!rc)
        rc = receive_element(task, s->stream, &got, err);
    if (rc || got.payload_len != n_files)
        return rc ? rc : refuse(err);
    buf_put(&s->kept, got.payload, got.payload_len);
    for (size_t i = 0, at = 0; i < s->n_tablets && s->kept.len; i++, at += n_files) {
        s->tablets[i].is_kept = s->kept.data + at;
        (void)lsm_snapshot_files(s->tablets[i].files, &n_files);
    }
    return 0;
}

static int send_offer(struct task *task, struct sending *s, struct err *err)
{
    struct buf msg = {0}, raft = {0};
    int rc = encode_message(s, &raft, err);
    buf_put_u8(&msg, SNAPSHOT_VERSION);
    buf_put_le32(&msg, s->group->id);
    buf_put_le32(&msg, (uint32_t)s->n_tablets);
    buf_put_sized(&msg, raft.data, raft.len);
    buf_put_le64(&msg, count_bytes(s));
    if (!rc)
        rc = offer_files(task, s, &msg, err);
    buf_done(&msg);
    buf_done(&raft);
    return rc;
}

static void retain_log(const struct sending *s, raft_index index)
{
    if (is_current(s))
        group_retention_begin_snapshot(s->group, s->request.to, index);
}

/* Returns whether an earlier leader's snapshot is worth completing (resharding.md, P6). */
static bool may_adopt(const struct group *group, const struct raft_message *theirs)
{
    /* Even without the log, this node's next snapshot will consist mostly of the same files. */
    bool is_own = theirs->from_node == group->store->node &&
                  theirs->term >> RAFT_EPOCH_SHIFT == group->term >> RAFT_EPOCH_SHIFT;
    bool has_log = raft_term_at(group->raft, theirs->index) == theirs->log_term;
    return theirs->index <= group->applied.complete && (has_log || is_own);
}

/* Adopts the transfer that an earlier leader is still sending, if possible. */
static int try_adoption(struct task *task, struct sending *s, const struct rpc_in *running,
                        bool *is_adopted, struct err *err)
{
    struct raft_message theirs = {0};
    struct buf own = {0};
    int rc = decode_message(running->payload, running->payload_len, &theirs, err);
    *is_adopted = !rc && may_adopt(s->group, &theirs);
    if (*is_adopted) {
        s->meta = (struct raft_snapshot_meta){theirs.index, theirs.log_term, *theirs.conf};
        retain_log(s, s->meta.index);
        rc = encode_message(s, &own, err);
    }
    if (*is_adopted && !rc)
        rc = send_payload(task, s->stream, &own, err);
    raft_message_clear(&theirs);
    buf_done(&own);
    return rc;
}

/* Returns whether the group can commit without the replicas that need a snapshot. */
static bool has_quorum(const struct group *group)
{
    struct raft_status status;
    uint64_t is_usable[RAFT_MEMBERS_MAX] = {0};
    raft_status(group->raft, &status);
    for (uint32_t i = 0; i < status.peers_count; i++) {
        const struct raft_peer_status *peer = &status.peers[i];
        uint32_t node = status.conf.members[i].node_id;
        bool has_log = peer->next >= status.first && !peer->quarantined;
        is_usable[i] =
            node == group->store->node || (has_log && store_node_alive(group->store, node));
    }
    return raft_quorum_value(&status.conf, is_usable) != 0;
}

/* Returns whether the transfer may wait for those of other groups (resharding.md, P9). */
static bool may_wait(const struct sending *s)
{
    bool has_begun = s->tablets != NULL;
    bool is_urgent = s->group->id == PLACE_SYSTEM_GROUP || !has_quorum(s->group);
    return is_large(s->group) && !has_begun && !is_urgent;
}

/* This precedes the checkpoint, which would shorten the log that an adoption needs. */
static int open_resumable(struct task *task, struct sending *s, bool *is_adopted, struct err *err)
{
    struct buf msg = {0};
    struct rpc_in got;
    buf_put_u8(&msg, RESUMABLE_VERSION);
    buf_put_le32(&msg, s->group->id);
    buf_put_le64(&msg, s->term);
    buf_put_u8(&msg, may_wait(s));
    int rc = open_stream(task, s, &msg, err);
    buf_done(&msg);
    if (!rc)
        rc = receive_element(task, s->stream, &got, err);
    if (!rc && s->group->stopped)
        rc = err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    if (rc)
        return rc;

    s->is_waiting = got.msg[0] == NO_TURN;
    if (s->is_waiting)
        return err_set(err, ERR_OBJECT_IN_USE, "node %u is receiving other snapshots",
                       s->request.to_node);
    return got.payload_len && !s->tablets ? try_adoption(task, s, &got, is_adopted, err) : 0;
}

static int take_snapshot(struct task *task, struct sending *s, struct err *err)
{
    struct group_checkpoint_head head; /* the group has gone on while that was written */

    /* A later checkpoint may truncate the log before this call of group_checkpoint returns. */
    retain_log(s, s->group->applied.complete);
    int rc = group_checkpoint(task, s->group, &s->state, err);
    if (!rc)
        rc = group_checkpoint_decode(s->state.data, s->state.len, &head, NULL, err);
    if (rc)
        return rc;
    s->meta = (struct raft_snapshot_meta){head.index, head.term, head.conf};
    retain_log(s, s->meta.index);
    pin_tablets(s);
    return 0;
}

static int send_checkpoint(struct task *task, struct sending *s, struct err *err)
{
    int rc = s->tablets ? 0 : take_snapshot(task, s, err);
    if (!rc)
        rc = send_offer(task, s, err);
    if (!rc)
        rc = tablet_send_state(task, s->stream, &s->state, err);
    for (size_t i = 0; i < s->n_tablets && !rc && !s->group->stopped; i++)
        rc = tablet_send(task, s->stream, &s->tablets[i], s->group->store, err);
    if (!rc && s->group->stopped)
        rc = err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    return rc ? rc : tablet_send_end(task, s->stream, err);
}

static int send_all(struct task *task, struct sending *s, struct err *err)
{
    struct store *store = s->group->store;
    bool is_adopted = false;
    /* Raft asks again and again while the follower is away: no checkpoint for each of that. */
    if (!store_node_alive(store, s->request.to_node))
        return err_set(err, ERR_CONNECTION_DOES_NOT_EXIST, "node %u is down", s->request.to_node);
    int rc = open_resumable(task, s, &is_adopted, err);
    if (!rc && !is_adopted)
        rc = send_checkpoint(task, s, err);
    if (!rc)
        rc = rpc_stream_finish(task, s->stream, err);
    enum rpc_recv_result result = RPC_GOT;
    struct rpc_in got;
    while (!rc && result == RPC_GOT)
        rc = rpc_stream_recv(task, s->stream, &result, &got, err);
    return rc;
}

static void report_sent(struct sending *s, int rc, const struct err *err)
{
    struct group *group = s->group;
    struct raft_event event = {.kind = RAFT_EV_SNAPSHOT_STATUS,
                               .peer = s->request.to,
                               .ok = rc == 0,
                               .index = s->meta.index};
    if (is_current(s)) {
        group_retention_end_snapshot(group, s->request.to);
        group_step(group, &event);
    }
    if (!group->store->log || rc == ERR_CONNECTION_DOES_NOT_EXIST || s->is_waiting)
        return;
    if (rc)
        log_event(group->store->log, LOG_WARN, "snapshot_failed", LOG_U64("group", group->id),
                  LOG_U64("to", s->request.to_node), LOG_ERR(err));
    else
        log_event(group->store->log, LOG_INFO, "snapshot_sent", LOG_U64("group", group->id),
                  LOG_U64("to", s->request.to_node), LOG_U64("index", s->meta.index));
}

/* Raft asks again at once: after a file that could not be read, or a full disk, it hears of the
 * failure later, twice as late each time. */
static void wait_longer(struct task *task, struct group *group, int rc)
{
    uint32_t most = rc == ERR_DISK_FULL     ? NO_ROOM_WAIT_MS_MAX
                    : lsm_is_unreadable(rc) ? SNAPSHOT_WAIT_MS_MAX
                                            : 0;
    uint32_t next = group->snapshot.wait_ms ? 2 * group->snapshot.wait_ms : SNAPSHOT_WAIT_MS;
    group->snapshot.wait_ms = next < most ? next : most;
    group_pause(task, group, group->snapshot.wait_ms);
}

static int run_attempt(struct task *task, struct sending *s, struct err *err)
{
    err_clear(err);
    s->is_waiting = false;
    buf_reset(&s->kept);
    int rc = send_all(task, s, err);
    if (s->stream)
        rpc_stream_close(task, s->stream);
    s->stream = NULL;

    if (s->kept.len)
        s->broken_us = store_now_us(s->group->store);
    if (s->is_waiting && is_current(s))
        group_retention_postpone_snapshot(s->group, s->request.to);
    return rc;
}

/* Returns whether the follower is still a member, and has not got the snapshot's entries. */
static bool is_wanted(const struct sending *s)
{
    struct raft_status status;
    raft_status(s->group->raft, &status);
    int member = raft_conf_find(&status.conf, s->request.to);
    return member >= 0 && status.peers[member].match < s->meta.index;
}

/* Returns whether to offer the same snapshot again. A new one would lack the files that have been
 * compacted since, which the receiver would then have received in vain. */
static bool may_resume(struct task *task, struct sending *s)
{
    struct group *group = s->group;
    struct err no_space;
    if (check_space(task, s, &no_space) || !is_current(s) || atomic_load(&group->store->stopping))
        return false;

    bool is_recent = store_now_us(group->store) - s->broken_us < GROUP_REFILL_PATIENCE_US;
    bool has_log = raft_term_at(group->raft, s->meta.index) != 0;
    return is_recent && has_log && is_wanted(s);
}

static int run_attempts(struct task *task, struct sending *s, struct err *err)
{
    for (;;) {
        int rc = run_attempt(task, s, err);
        bool is_broken = is_interruption(rc) && s->broken_us && is_large(s->group);
        if (is_broken || s->is_waiting)
            group_pause(task, s->group, ATTEMPT_WAIT_MS);

        /* A waiting transfer holds nothing, so Raft's next request takes its place. */
        if (!is_broken || !may_resume(task, s))
            return rc;
    }
}

static void unlink_sending(const struct sending *s)
{
    struct sending **link = &s->group->snapshot.sendings;
    while (*link != s)
        link = &(*link)->next;
    *link = s->next;
}

static void run_sending(struct task *task, void *arg)
{
    struct sending *s = arg;
    struct group *group = s->group;
    struct err err;
    int rc = run_attempts(task, s, &err);
    for (size_t i = 0; i < s->n_tablets; i++)
        tablet_unpin(&s->tablets[i]);
    wait_longer(task, group, rc);
    unlink_sending(s);
    report_sent(s, rc, &err);
    free(s->tablets);
    buf_done(&s->state);
    buf_done(&s->kept);
    free(s);
    group_spawned_end(group);
}

void group_snapshot_send(struct group *group, const struct raft_snapshot_request *request)
{
    /* The running transfer answers this request too. Two of them would supersede each other, and
     * each failure would make Raft ask for another (resharding.md, P10). */
    for (const struct sending *s = group->snapshot.sendings; s; s = s->next)
        if (s->request.to == request->to && s->term == group->term)
            return;

    struct sending *s = mem_zalloc(1, sizeof *s);
    s->next = group->snapshot.sendings;
    group->snapshot.sendings = s;
    s->term = group->term;
    s->group = group;
    s->request = *request;
    group_spawn(group, "snapshot_send", run_sending, s);
}

/* ---- receiving ---- */

struct receiving {
    struct store_route_entry *route;
    struct raft_message message;
    struct tablets_in in;
    uint64_t bytes;      /* As announced. */
    uint32_t turn_group; /* The group whose turn this transfer has begun, or 0. */
    /* of the installation */
    bool taken; /* the files are the tablets' now, or recovery decides */
    struct err *err;
    int rc;
};

static int read_offer(const struct store *store, struct receiving *r, const struct rpc_in *in,
                      struct err *err)
{
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    uint32_t id = buf_take_le32(&msg);
    uint32_t n_tablets = buf_take_le32(&msg);
    size_t raft_len;
    const uint8_t *raft = buf_take_sized(&msg, &raft_len);
    r->bytes = buf_take_le64(&msg);
    if (msg.bad || version != SNAPSHOT_VERSION || n_tablets > 1u << 20)
        return refuse(err);
    r->route = store_find(store, id);
    if (!r->route)
        return err_set(err, ERR_UNDEFINED_OBJECT, "group %u has no replica on this node", id);
    tablets_in_expect(&r->in, n_tablets);
    return decode_message(raft, raft_len, &r->message, err);
}

/* Without room, the files that other transfers have left behind go first. */
static int make_room(struct task *task, struct store *store, const struct receiving *r,
                     struct err *err)
{
    int rc = group_make_room(task, store, r->route, &r->message, r->bytes, r->in.pinned_bytes, err);
    if (rc == ERR_DISK_FULL)
        snapshot_inbox_sweep(task, store->copies.inbox, true);
    return rc;
}

static int answer_file_list(struct task *task, struct receiving *r, struct buf *answer,
                            struct err *err)
{
    uint64_t pinned_before = r->in.pinned_bytes;
    int rc = tablets_in_answer(task, &r->in, answer, err);
    uint64_t unusable_bytes = pinned_before - r->in.pinned_bytes;
    if (rc || !unusable_bytes)
        return rc;

    /* Installed files that have turned out to be corrupt will be sent, so they need room too. */
    r->bytes += unusable_bytes;
    return make_room(task, r->in.store, r, err);
}

static int accept_files(struct task *task, struct receiving *r, struct rpc_stream *stream,
                        const struct rpc_in *offer, struct err *err)
{
    struct store *store = r->in.store;
    struct buf answer = {0};
    int rc = read_offer(store, r, offer, err);
    if (rc)
        return rc;
    r->in.group = r->route->config.group_id;
    rc = snapshot_claim_acquire(task, store->copies.inbox, r->in.group, &r->message, &r->in.claim,
                                err);
    if (!rc)
        rc =
            tablets_in_resume(task, &r->in, buf_reader_of(offer->payload, offer->payload_len), err);
    uint64_t kept_bytes = r->in.kept_bytes + r->in.pinned_bytes;
    r->bytes -= kept_bytes < r->bytes ? kept_bytes : r->bytes;
    if (!rc)
        rc = make_room(task, store, r, err);
    if (!rc)
        rc = answer_file_list(task, r, &answer, err);
    if (!rc)
        rc = send_payload(task, stream, &answer, err);
    buf_done(&answer);
    return rc;
}

/* Serves the exchange that follows an opening of RESUMABLE_VERSION. If the sender adopts another
 * transfer, this returns when that has ended, and r->route stays NULL. It also stays NULL if the
 * group has to wait for its turn. */
static int negotiate(struct task *task, struct receiving *r, const struct rpc_in *in,
                     struct rpc_stream *stream, struct err *err)
{
    struct store *store = r->in.store;
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    uint32_t id = buf_take_le32(&msg);
    raft_term term = buf_take_le64(&msg);
    bool is_patient = buf_take_u8(&msg);
    struct buf running = {0};
    struct rpc_in got;
    if (msg.bad || version != RESUMABLE_VERSION)
        return refuse(err);
    if (!store_find(store, id))
        return err_set(err, ERR_UNDEFINED_OBJECT, "group %u has no replica on this node", id);
    if (!snapshot_inbox_begin_turn(store->copies.inbox, id, is_patient))
        return rpc_stream_send(task, stream, &(uint8_t){NO_TURN}, 1, NULL, 0, err);
    r->turn_group = id;
    snapshot_inbox_get_running(store->copies.inbox, id, term, &running);
    int rc = send_payload(task, stream, &running, err);
    buf_done(&running);
    if (!rc)
        rc = receive_element(task, stream, &got, err);
    if (rc || got.msg[0] != NO_OFFER)
        return rc ? rc : accept_files(task, r, stream, &got, err);
    rc = decode_message(got.payload, got.payload_len, &r->message, err);
    return rc ? rc : snapshot_inbox_adopt(task, store->copies.inbox, id, &r->message, err);
}

/* Raft ignores the message of a deposed leader, so it gets that of the leader that has adopted the
 * transfer. `install` checks that it describes the received checkpoint. */
static int follow_adoption(struct receiving *r, struct err *err)
{
    struct buf adoption = {0};
    struct raft_message message = {0};
    snapshot_claim_get_adoption(r->in.claim, &adoption);
    int rc = adoption.len ? decode_message(adoption.data, adoption.len, &message, err) : 0;
    if (!rc && adoption.len) {
        raft_message_clear(&r->message);
        r->message = message;
    } else {
        raft_message_clear(&message);
    }
    buf_done(&adoption);
    return rc;
}

/* ---- installing (on the group's core) ---- */

static struct received_tablet *find_got(const struct receiving *r, struct tablet_id id)
{
    for (uint32_t i = 0; i < r->in.n_tablets; i++)
        if (tablet_id_compare(r->in.tablets[i].id, id) == 0)
            return &r->in.tablets[i];
    return NULL;
}

/* Tablets that are not in the snapshot go, in memory now, on disk with the edit. */
static void drop_others(struct group *group, const struct receiving *r, struct manifest_edit *edit)
{
    for (size_t i = group->tablets.count; i-- > 0;) {
        struct tablet_id id = group->tablets.items[i]->id;
        if (find_got(r, id))
            continue;
        manifest_edit_tablet_drop(edit, id);
        group_tablet_remove(group, id);
    }
}

static int replace_tablets(struct task *task, struct group *group, const struct receiving *r,
                           struct manifest_edit *edit, struct err *err)
{
    struct buf schema = {0};
    int rc = 0;
    for (uint32_t i = 0; i < r->in.n_tablets && !rc; i++) {
        const struct received_tablet *got = &r->in.tablets[i];
        struct group_tablet *tablet = group_tablet_find(group, got->id);
        if (!tablet)
            tablet = group_tablet_add(
                group,
                lsm_create(group->store->lsm, group->sc->core, got->id, group->id, got->schema),
                got->id, 0);
        lsm_alter(tablet->lsm, got->schema);
        buf_reset(&schema);
        kv_schema_encode(got->schema, &schema);
        manifest_edit_tablet_put(edit, tablet->id, group->id, schema.data, schema.len);
        tablet->durable_version = got->schema->version;
        group_tablet_use(tablet);
        lsm_history_expect_files(tablet->lsm, hlc_now(&group->store->hlc));
        rc = lsm_replace(task, tablet->lsm, got->files, got->n_files, got->flushed, NULL, err);
        group_tablet_unuse(tablet);
    }
    buf_done(&schema);
    return rc;
}

void group_state_replace(struct group *group, const struct group_checkpoint_head *head,
                         struct state_map *state)
{
    group_queue_clear(group);
    group_chunks_done(&group->applied.chunks);
    group_chunks_init(&group->applied.chunks);
    group_proposals_overtaken(group, head->index, head->term);
    if (!store_has_bug(group->store, STORE_BUG_SNAPSHOT_WITHOUT_STATE)) {
        state_map_done(&group->state);
        group->state = *state;
        state_map_init(state);
    }
    group_conf_set(group, &head->conf);
    group->gc_threshold = head->gc_threshold;
    hlc_merge_trusted(&group->store->hlc, head->clock);
    group->applied.index = group->applied.complete = group->checkpoint.index = head->index;
    group->applied.term = group->applied.complete_term = group->checkpoint.term = head->term;
    group->retention.mark_count = 0;
    group->checkpoint.log_cut = head->index;
    group_tablets_request_trims(group);
    lsm_set_advance_horizons(&group->tablets.lsms);
    group->store->config.machine->state_loaded(group->machine);
}

static int install(struct task *task, struct group *group, struct receiving *r, struct err *err)
{
    struct group_checkpoint_head head;
    struct state_map state;
    state_map_init(&state);
    int rc = group_checkpoint_decode(r->in.state.data, r->in.state.len, &head, &state, err);
    if (!rc && (head.index != r->message.index || head.term != r->message.log_term))
        rc = refuse(err);
    if (rc) {
        state_map_done(&state);
        return rc;
    }
    struct manifest_edit *edit = manifest_edit_create();
    drop_others(group, r, edit);
    hlc_merge_trusted(&group->store->hlc, head.clock);
    rc = replace_tablets(task, group, r, edit, err);
    if (!rc) {
        manifest_edit_group_put(edit, group->id, head.index, r->in.state.data, r->in.state.len);
        rc = manifest_commit(task, lsm_node_manifest(group->store->lsm), edit, err);
    } else {
        manifest_edit_destroy(edit);
    }
    /* The log is reset by what raft asks for next; after a crash before that, by recovery. */
    if (!rc)
        group_state_replace(group, &head, &state);
    else
        store_fail(group->store, err); /* half way: only recovery knows where it stands */
    state_map_done(&state);
    return rc;
}

static void run_install(struct task *task, void *arg)
{
    struct receiving *r = arg;
    struct group *group = r->route->group;
    group->busy++;
    while ((!group_is_settled(group) || group_is_dropping(group)) && !group->stopped)
        wait_queue_wait_always(task, &group->settled);
    if (group->stopped) {
        r->rc = err_set(r->err, ERR_ADMIN_SHUTDOWN, "the store is closing");
        group_spawned_end(group);
        return;
    }
    group->turn.effects.snapshot_install = false;
    group_receive(group, &r->message);
    if (group->turn.effects.snapshot_install) {
        raft_index index = group->turn.effects.install.index;
        group->turn.effects.snapshot_install = false;
        group->snapshot.is_installing = true;
        r->taken = true;
        r->rc = install(task, group, r, r->err);
        group->snapshot.is_installing = false;
        struct raft_event event = {.kind = RAFT_EV_INSTALLED, .index = index, .ok = r->rc == 0};
        group_step(group, &event);
        wait_queue_wake_all(&group->settled);
        wait_queue_wake_all(&group->changed);
        if (group->store->log)
            log_event(group->store->log, LOG_INFO, "snapshot_installed",
                      LOG_U64("group", group->id), LOG_U64("index", index),
                      LOG_U64("ok", r->rc == 0));
    }
    group_spawned_end(group);
}

static int receive_and_install(struct task *task, struct receiving *r, struct rpc_stream *stream,
                               struct err *err)
{
    struct store *store = r->in.store;
    atomic_fetch_add(&store->copies.incoming_bytes, r->bytes);
    int rc = tablets_in_receive(task, &r->in, stream, err);
    atomic_fetch_sub(&store->copies.incoming_bytes, r->bytes);
    if (!rc)
        rc = follow_adoption(r, err);
    if (rc)
        return rc;
    core_call(task, task_core(task)->runtime->cores[r->route->core], TASK_BACKGROUND, run_install,
              r);
    return r->rc;
}

int group_on_snapshot(struct task *task, void *ctx, const struct rpc_in *in,
                      struct rpc_stream *stream, struct err *err)
{
    struct store_port *port = ctx;
    struct receiving r = {.err = err};
    struct store *store = atomic_load(&port->store);
    if (!store)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");
    tablets_in_init(&r.in, store);
    int rc = negotiate(task, &r, in, stream, err);
    if (!rc && r.route)
        rc = receive_and_install(task, &r, stream, err);
    if (rc == ERR_DISK_FULL)
        atomic_store(&store->upkeep.wants_room, true);
    struct snapshot_claim *claim = r.in.claim;
    tablets_in_done(task, &r.in, r.taken);
    if (claim)
        snapshot_claim_release(task, claim, r.taken && !rc, rc && rc != ERR_DISK_FULL);
    if (r.turn_group)
        snapshot_inbox_end_turn(store->copies.inbox, r.turn_group, is_interruption(rc));
    raft_message_clear(&r.message);
    return rc;
}
