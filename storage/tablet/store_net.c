/* store_net.c: raft messages between stores, and the end of a core's turn.
 *
 * Messages of all groups of a core to one node gather in one buffer and leave in one frame at the
 * end of the turn, after the groups that were stepped have acted. A frame is raft messages back to
 * back (raft_msg.h); each names its group. The receiver steps them where they are for a group of
 * its own core, and posts the others.
 *
 * Appends for spare followers (raft_spare.h) travel in a frame of their own, whose RPC message is
 * one byte instead of empty. The receiver holds such frames until the
 * sender's next ordinary request, or for SPARE_DELAY_NS, and then syncs and acknowledges them
 * together (transactions.md, C10). Once in that interval, the sender treats no follower as spare,
 * so that all of them compete and the fastest ones form the quorum.
 *
 * Lease renewals (raft_flow.h) travel on the liveness connection. Votes travel on both connections,
 * so that an election needs only one of them to be open and free.
 */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/tablet/group_int.h"

enum { FRAME_BYTES_HIGH = 60 << 10, FRAME_BYTES_KEPT = 2 << 20 };
enum { SPARE_DELAY_NS = 10 * 1000 * 1000 };

static void end_turn(struct core *core, struct core_defer *defer);

void store_mark(struct store_core *sc, struct group *group)
{
    if (group->turn.is_marked || group->turn.is_acting)
        return; /* acting: it looks again before it ends */
    group->turn.is_marked = true;
    group->turn.next_marked = NULL;
    *sc->dirty_tail = group;
    sc->dirty_tail = &group->turn.next_marked;
    core_defer(sc->core, &sc->defer, end_turn);
}

void store_unmark(struct store_core *sc, struct group *group)
{
    if (!group->turn.is_marked)
        return;
    struct group **at = &sc->dirty_head;
    while (*at && *at != group)
        at = &(*at)->turn.next_marked;
    if (!*at)
        return;
    *at = group->turn.next_marked;
    if (!*at) {
        sc->dirty_tail = &sc->dirty_head;
        while (*sc->dirty_tail)
            sc->dirty_tail = &(*sc->dirty_tail)->turn.next_marked;
    }
    group->turn.is_marked = false;
}

static void resume_groups(struct core *core, struct core_msg *msg)
{
    struct store_core *sc = container_of(msg, struct store_core, resume);
    sc->resume_posted = false;
    core_defer(core, &sc->defer, end_turn);
}

/* Groups that used up their share stay marked and go on in the next turn. */
static void end_turn(struct core *core, struct core_defer *defer)
{
    struct store_core *sc = container_of(defer, struct store_core, defer);
    struct group *again = NULL, **again_tail = &again;
    while (sc->dirty_head) {
        struct group *group = sc->dirty_head;
        sc->dirty_head = group->turn.next_marked;
        if (!sc->dirty_head)
            sc->dirty_tail = &sc->dirty_head;
        group->turn.next_marked = NULL;
        group->turn.is_marked = false;
        if (!group_act(group))
            continue;
        group->turn.is_marked = true;
        *again_tail = group;
        again_tail = &group->turn.next_marked;
    }
    sc->dirty_head = again;
    sc->dirty_tail = again ? again_tail : &sc->dirty_head;
    if (again && !sc->resume_posted) {
        sc->resume_posted = true;
        core_post(core, &sc->resume, resume_groups);
    }
    store_flush(sc);
}

/* Sends the messages and empties the buffer. Raft repeats what is dropped on the way. */
static void send_messages(struct store_core *sc, struct rpc_call frame, struct buf *messages)
{
    frame.method = STORE_METHOD_RAFT;
    frame.payload = messages->data;
    frame.payload_len = messages->len;
    (void)rpc_send(sc->core, sc->store->rpc, &frame);
    buf_reset(messages);
}

static void send_frame(struct store_core *sc, uint32_t node)
{
    struct store_out *out = &sc->out[node];
    send_messages(sc, (struct rpc_call){.to = node, .cls = RPC_CONSENSUS}, &out->bytes);
    out->count = 0;
    out->has_entries = false;
    if (out->bytes.cap > FRAME_BYTES_KEPT) {
        buf_done(&out->bytes);
        buf_init(&out->bytes);
    }
}

static void merge_spare(struct store_out *out)
{
    if (!out->spare.len)
        return;
    buf_put(&out->bytes, out->spare.data, out->spare.len);
    buf_reset(&out->spare);
    out->count++;
}

static bool is_vote(const struct raft_message *message)
{
    return message->kind >= RAFT_MSG_VOTE && message->kind <= RAFT_MSG_PREVOTE_RESP;
}

void store_flush(struct store_core *sc)
{
    mono_ns now = sc->core->now;
    bool all_compete = now >= sc->compete_at && !OPTIMIZATION_IS_FORCED(batched_spare_appends);
    for (uint32_t node = 1; node <= sc->store->n_nodes; node++) {
        struct store_out *out = &sc->out[node];
        if (out->urgent.len && !atomic_load(&sc->store->peers[node].was_alive))
            buf_reset(&out->urgent); /* The node gets no entries either. */
        if (out->urgent.len)
            send_messages(sc, (struct rpc_call){.to = node, .cls = RPC_LIVENESS}, &out->urgent);
        if (all_compete && out->spare.len)
            sc->compete_at = now + SPARE_DELAY_NS;
        if (all_compete || out->has_entries)
            merge_spare(out);
        if (out->count)
            send_frame(sc, node);
        if (out->spare.len) {
            struct rpc_call spare = {.to = node, .cls = RPC_CONSENSUS, .msg = "S", .msg_len = 1};
            send_messages(sc, spare, &out->spare);
        }
    }
}

void store_send(struct store_core *sc, const struct raft_message *message, bool may_delay)
{
    uint32_t node = message->to_node;
    if (node == 0 || node > sc->store->n_nodes || node == sc->store->node)
        return;
    struct store_out *out = &sc->out[node];
    size_t size = raft_message_encoded_size(message);
    if (message->flags & RAFT_FLAG_RENEWAL || is_vote(message))
        raft_message_encode(message, buf_extend(&out->urgent, size));
    if (message->flags & RAFT_FLAG_RENEWAL)
        return;
    if (may_delay && OPTIMIZATION(batched_spare_appends) &&
        out->spare.len + size < (size_t)OPTIMIZATION(spare_append_bytes)) {
        raft_message_encode(message, buf_extend(&out->spare, size));
        return;
    }
    if (message->kind != RAFT_MSG_APPEND_RESP) /* The messages of a leader keep their order. */
        merge_spare(out);
    raft_message_encode(message, buf_extend(&out->bytes, size));
    out->count++;
    out->has_entries |= message->entries_count > 0;
    if (out->bytes.len > FRAME_BYTES_HIGH)
        send_frame(sc, node);
}

struct posted {
    struct core_msg msg;
    struct group *group;
    struct raft_message message;
};

static void receive_posted(struct core *core, struct core_msg *msg)
{
    struct posted *posted = container_of(msg, struct posted, msg);
    group_receive(posted->group, &posted->message);
    raft_message_clear(&posted->message);
    free(posted);
}

/* Hands the message over (takes what it holds). */
static void deliver(struct store *store, struct core *here, struct raft_message *message)
{
    struct store_route_entry *route =
        message->group_id <= UINT32_MAX ? store_find(store, (uint32_t)message->group_id) : NULL;
    if (!route || message->kind == RAFT_MSG_SNAPSHOT) {
        raft_message_clear(message); /* a snapshot's head comes with its stream only */
        return;
    }
    if (here->index == route->core) {
        group_receive(route->group, message);
        raft_message_clear(message);
        return;
    }
    struct posted *posted = mem_alloc(sizeof *posted);
    posted->group = route->group;
    posted->message = *message;
    core_post(store->runtime->cores[route->core], &posted->msg, receive_posted);
}

static void deliver_held(struct store_core *sc, uint32_t node)
{
    struct buf *held = &sc->out[node].held;
    for (size_t at = 0, used = 0; at < held->len; at += used) {
        struct raft_message message;
        struct err err;
        if (raft_message_decode(held->data + at, held->len - at, &message, &used, &err)) {
            log_event(sc->core->env->log, LOG_WARN, "rpc_oneway_failed", LOG_TEXT("method", "raft"),
                      LOG_U64("from", node), LOG_ERR(&err));
            break;
        }
        deliver(sc->store, sc->core, &message);
    }
    sc->held_bytes -= held->len;
    buf_reset(held);
    if (!sc->held_bytes)
        core_timer_stop(sc->core, &sc->held_timer);
}

void store_deliver_held(struct store_core *sc)
{
    for (uint32_t node = 1; sc->held_bytes; node++)
        deliver_held(sc, node);
}

static void fire_held_timer(struct core *core, struct core_timer *timer)
{
    store_deliver_held(container_of(timer, struct store_core, held_timer));
}

/* Returns false if the frame must be delivered now. */
static bool hold_frame(struct store_core *sc, const struct rpc_in *in)
{
    if (!in->msg_len || !in->payload_len || atomic_load(&sc->store->stopping) ||
        sc->held_bytes + in->payload_len > (size_t)OPTIMIZATION(spare_append_bytes))
        return false;
    if (!sc->held_bytes)
        core_timer_start(sc->core, &sc->held_timer, sc->core->now + SPARE_DELAY_NS);
    buf_put(&sc->out[in->from].held, in->payload, in->payload_len);
    sc->held_bytes += in->payload_len;
    return true;
}

int store_on_raft(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                  struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    if (!store)
        return 0; /* not open yet, or no longer: as if the message was lost */
    struct store_core *sc = &store->cores[task_core(task)->index];
    bool is_member = in->from && in->from <= STORE_NODES_MAX;
    if (is_member && hold_frame(sc, in))
        return 0;
    size_t at = 0;
    int rc = 0;
    while (at < in->payload_len && !rc) {
        struct raft_message message;
        size_t used;
        rc = raft_message_decode(in->payload + at, in->payload_len - at, &message, &used, err);
        if (rc)
            break;
        at += used;
        if (is_member && sc->held_bytes && message.kind != RAFT_MSG_APPEND_RESP)
            deliver_held(sc, in->from);
        deliver(store, task_core(task), &message);
        task_tick(task, TASK_BYTES(used));
    }
    return rc;
}

void store_core_init(struct store_core *sc, struct store *store, struct core *core)
{
    sc->store = store;
    sc->core = core;
    sc->dirty_tail = &sc->dirty_head;
    sc->out = mem_zalloc(STORE_NODES_MAX + 1, sizeof *sc->out);
    core_timer_init(&sc->held_timer, fire_held_timer);
}

void store_core_settle(struct task *task, struct store_core *sc)
{
    while (sc->defer.queued || sc->resume_posted || atomic_load(&sc->tend_posted))
        task_yield(task);
}

void store_core_done(struct store_core *sc)
{
    for (uint32_t node = 0; sc->out && node <= STORE_NODES_MAX; node++) {
        buf_done(&sc->out[node].bytes);
        buf_done(&sc->out[node].spare);
        buf_done(&sc->out[node].held);
        buf_done(&sc->out[node].urgent);
    }
    free(sc->out);
}
