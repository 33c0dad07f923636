/* rpc_watch.c: replaces connections that make no progress (links.md, N1 and N2).
 *
 *     RPC_PING      payload: nothing, or padding
 *     RPC_PONG      payload: padding if the ping had some
 *     RPC_PROGRESS  empty; the sender is reading, or is too busy to read
 *     RPC_ABANDON   correlation id: the ID of another connection, which the sender has closed
 *
 * Silence is counted in ticks of the core's timer, so a pause of this core is one tick long.
 */
#include "base/rpc/rpc_int.h"
#include "base/runtime/periodic.h"

#define TICK_NS (200 * RPC_MS)
#define PING_NS (500 * RPC_MS)
#define SUSPECT_NS (800 * RPC_MS)

enum {
    SUSPECT_ROUND_TRIPS = 4,
    GRACE_TICKS = 3, /* A core that resumes after a pause reports its progress within this time. */
    SILENT_TICKS_MAX = 150,
    REPORT_BYTES = 4096,
};

const uint8_t rpc_padding[RPC_PADDING_BYTES];

static void send_frame(struct rpc_conn *conn, enum rpc_kind kind, uint64_t corr, bool is_padded)
{
    struct rpc_header header = {.kind = (uint8_t)kind,
                                .cls = conn->cls,
                                .corr = corr,
                                .payload_len = is_padded ? RPC_PADDING_BYTES : 0};
    rpc_conn_send(conn, &header, NULL, rpc_padding);
}

static bool is_retired(const struct rpc_conn *conn)
{
    return conn->owner && !conn->peer;
}

void rpc_watch_start(struct rpc_conn *conn)
{
    struct rpc_core *rc = conn->rc;
    if (conn->state != RPC_UP || !conn->watch.is_on || list_node_is_in(&conn->watch.link) ||
        (conn->peer && rpc_link_carries_heartbeats(conn)))
        return;
    list_push_back(&rc->watched, &conn->watch.link);
    if (!core_timer_is_armed(&rc->watch_timer))
        core_timer_start(rc->core, &rc->watch_timer, periodic_next(rc->rpc->env, TICK_NS));
}

void rpc_watch_note_progress(struct rpc_conn *conn)
{
    conn->watch.silent_ticks = conn->watch.last_tick = 0;
    rpc_watch_start(conn);
}

void rpc_watch_ping(struct rpc_conn *conn, bool is_padded)
{
    struct rpc_watch *watch = &conn->watch;
    if (conn->state != RPC_UP || !watch->is_on || watch->awaits_pong)
        return;
    watch->awaits_pong = true;
    watch->has_sent = false;
    watch->pinged_at = conn->rc->core->now;
    rpc_watch_start(conn);
    send_frame(conn, RPC_PING, 0, is_padded);
}

static void close_abandoned(const struct rpc_conn *from, uint64_t id)
{
    list_each(struct rpc_conn, conn, &from->rc->conns, link)
    {
        if (!conn->dialled && conn->remote == from->remote && conn->watch.id == id) {
            rpc_conn_break(conn, "the other side has replaced the connection");
            return;
        }
    }
}

/* The estimate falls at once, and at most doubles, because the ping may have waited behind data. */
static void take_pong(struct rpc_watch *watch, mono_ns now)
{
    uint64_t sample_ns = now - watch->pinged_at, most_ns = 2 * watch->round_trip_ns + RPC_MS;
    watch->round_trip_ns = sample_ns < most_ns ? sample_ns : most_ns;
    watch->slowest_ns -= watch->slowest_ns / 4;
    if (sample_ns > watch->slowest_ns)
        watch->slowest_ns = sample_ns < SUSPECT_NS ? sample_ns : SUSPECT_NS;
    watch->awaits_pong = false;
}

void rpc_watch_receive(struct rpc_conn *conn, const struct rpc_header *header, const uint8_t *body)
{
    if (header->kind == RPC_PING) {
        conn->watch.unreported_bytes = 0;
        send_frame(conn, RPC_PONG, 0, header->payload_len != 0);
    } else if (header->kind == RPC_PONG) {
        take_pong(&conn->watch, conn->rc->core->now);
    } else if (header->kind == RPC_ABANDON && header->corr) {
        close_abandoned(conn, header->corr);
    } else if (header->kind == RPC_PATH_ASK) {
        rpc_link_answer(conn, buf_reader_of(body, header->msg_len));
    } else if (header->kind == RPC_PATH_OFFER) {
        rpc_link_take_offers(conn, buf_reader_of(body, header->msg_len));
    }
}

/* ---- replacing ---- */

void rpc_watch_retire(struct rpc_conn *conn)
{
    conn->peer->conns[conn->cls] = NULL;
    conn->peer = NULL;
    if (conn->state == RPC_UP && !conn->watch.is_on)
        rpc_conn_break(conn, "the connection was replaced");
    rpc_watch_start(conn);
}

void rpc_watch_adopt(struct rpc_conn *probe)
{
    struct rpc_peer *peer = probe->owner;
    if (peer->conns[probe->cls])
        rpc_watch_retire(peer->conns[probe->cls]);
    peer->conns[probe->cls] = probe;
    peer->dial_after[probe->cls] = 0;
    if (probe->cls == RPC_LIVENESS)
        peer->why[0] = 0;
    probe->peer = peer;
    probe->is_probe = false;
}

/* The peer may not see the end of a dead connection, and would keep serving its requests. */
static void report_abandoned(struct rpc_peer *peer, uint8_t cls)
{
    struct rpc_conn *conn = peer->conns[cls];
    uint64_t id = peer->abandoned[cls];
    if (!id || !conn || conn->state != RPC_UP || !conn->watch.is_on)
        return;
    peer->abandoned[cls] = 0;
    send_frame(conn, RPC_ABANDON, id, false);
}

void rpc_watch_broken(struct rpc_conn *conn)
{
    list_remove(&conn->watch.link);
    if (!conn->owner || !conn->watch.is_on || conn->is_probe)
        return;
    conn->owner->abandoned[conn->cls] = conn->watch.id;
    report_abandoned(conn->owner, conn->cls);
}

static bool is_suspect(const struct rpc_conn *conn)
{
    return conn->watch.silent_ticks * TICK_NS + TICK_NS / 2 >=
           SUSPECT_NS + SUSPECT_ROUND_TRIPS * conn->watch.round_trip_ns;
}

static void start_probe(struct rpc_conn *conn)
{
    struct rpc_conn *probe = rpc_conn_probe(conn->rc, conn->owner, conn->cls, &conn->owner->path);
    probe->suspect = conn;
    rpc_conn_ref(conn);
    conn->watch.has_probe = true;
    if (conn->peer)
        rpc_peer_doubt(conn->rc->rpc, conn->remote);
}

static void finish_probe(struct rpc_conn *probe)
{
    struct rpc_conn *conn = probe->suspect;
    conn->watch.has_probe = false;
    if (probe->state == RPC_UP && conn->state == RPC_UP && is_suspect(conn)) {
        conn->watch.last_tick = conn->watch.silent_ticks + GRACE_TICKS;
        if ((conn->peer || !conn->owner->conns[conn->cls]) &&
            rpc_path_equal(&probe->path, &conn->owner->path))
            rpc_watch_adopt(probe);
    }
    probe->suspect = NULL;
    rpc_conn_unref(conn);
}

void rpc_watch_dialed(struct rpc_conn *conn)
{
    if (!conn->owner)
        return;
    if (conn->suspect)
        finish_probe(conn);
    else if (rpc_link_carries_heartbeats(conn))
        rpc_link_dialed(conn);
    else if (conn->state == RPC_DIALLING && conn->peer)
        rpc_peer_doubt(conn->rc->rpc, conn->owner->id);
    if (conn->is_probe || (is_retired(conn) && !conn->watch.is_on))
        rpc_conn_break(conn, "no longer needed");
    report_abandoned(conn->owner, conn->cls);
    rpc_watch_start(conn);
}

/* ---- the periodic check ---- */

static void count_silence(struct rpc_conn *conn)
{
    struct rpc_watch *watch = &conn->watch;
    watch->silent_ticks++;
    if (watch->silent_ticks == watch->last_tick || watch->silent_ticks >= SILENT_TICKS_MAX) {
        metric_add(conn->rc->core->metrics, METRIC_rpc_connections_stuck, 1);
        log_event(conn->rc->rpc->env->log, LOG_WARN, "connection_stuck",
                  LOG_U64("peer", conn->remote), LOG_U64("class", conn->cls),
                  LOG_U64("silent_ms", watch->silent_ticks * TICK_NS / RPC_MS));
        rpc_conn_break(conn, "it made no progress");
    } else if (conn->owner && is_suspect(conn) && !watch->has_probe && !watch->last_tick) {
        start_probe(conn);
    }
}

/* Returns whether the connection needs another check. */
static bool check_connection(struct rpc_conn *conn)
{
    struct rpc_watch *watch = &conn->watch;
    bool has_work = conn->calls.count || conn->services.count || conn->streams.count ||
                    conn->parts.count || (conn->dialled && watch->has_sent);
    if (!watch->is_reading || watch->unreported_bytes >= REPORT_BYTES) {
        watch->unreported_bytes = 0;
        send_frame(conn, RPC_PROGRESS, 0, false);
    }
    if (watch->awaits_pong && watch->is_reading)
        count_silence(conn);
    else if (has_work && conn->rc->core->now >= watch->pinged_at + PING_NS)
        rpc_watch_ping(conn, false);
    if (has_work || watch->awaits_pong || !watch->is_reading)
        return true;
    if (is_retired(conn))
        rpc_conn_break(conn, "the connection was replaced");
    return false;
}

static void tick(struct core *core, struct core_timer *timer)
{
    struct rpc_core *rc = container_of(timer, struct rpc_core, watch_timer);
    struct list due;
    list_init(&due);
    list_splice_back(&due, &rc->watched);
    for (struct list_node *node; (node = list_pop_front(&due));) {
        struct rpc_conn *conn = container_of(node, struct rpc_conn, watch.link);
        if (check_connection(conn))
            rpc_watch_start(conn);
    }
}

void rpc_watch_init(struct rpc_core *rc)
{
    list_init(&rc->watched);
    core_timer_init(&rc->watch_timer, tick);
}
