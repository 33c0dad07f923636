/* rpc_link.c: finds a working path to each peer (links.md, N3 to N6 and N9).
 *
 *     RPC_PATH_ASK    message: a u16 node ID for each peer that the sender cannot reach
 *     RPC_PATH_OFFER  message: a u16 node ID and a path for each of those that the sender reaches
 *
 * A search runs in rounds. A round starts a direct probe, and a little later a relayed one. The
 * first probe that completes its handshake decides the path.
 */
#include "base/config/optimization.h"
#include "base/rpc/rpc_int.h"

#define ANSWER_NS (90 * RPC_MS)
#define LATE_ANSWER_NS (500 * RPC_MS)
#define HEAD_START_NS (40 * RPC_MS)
#define ROUND_NS_MIN (290 * RPC_MS)
#define ROUND_NS_MAX (1000 * RPC_MS)
#define ASK_NS_MAX (500 * RPC_MS)
#define OFFER_NS (1000 * RPC_MS)
#define SWITCH_NS (300 * RPC_MS)
#define BLOCKED_NS (3000 * RPC_MS)
#define DOUBTED_NS (10000 * RPC_MS)
#define CLOSED_NS (1500 * RPC_MS)
#define PORT_TEST_NS (1000 * RPC_MS)
#define HOLD_NS_MAX (16000 * RPC_MS)
#define RECHECK_NS (500 * RPC_MS)
#define PADDED_NS_MIN (2000 * RPC_MS)
#define PADDED_NS_PER_PEER (500 * RPC_MS)

enum { ASKED_NODES_MAX = 6, HANDSHAKE_ROUND_TRIPS = 10 };

static const struct rpc_path direct;

static uint64_t clamp(uint64_t value, uint64_t least, uint64_t most)
{
    return value < least ? least : value > most ? most : value;
}

bool rpc_link_carries_heartbeats(const struct rpc_conn *conn)
{
    return conn->cls == RPC_LIVENESS && conn->dialled && conn->rc->core->index == 0;
}

/* Returns the peer's heartbeat connection if it is established. */
static struct rpc_conn *find_connection(const struct rpc_peer *peer)
{
    struct rpc_conn *conn = peer->conns[RPC_LIVENESS];
    return conn && conn->state == RPC_UP ? conn : NULL;
}

/* Probes add to a congestion, so late answers make the search start later. */
static bool is_stuck(const struct rpc_conn *conn, mono_ns now)
{
    const struct rpc_watch *watch = &conn->watch;
    const struct rpc_heartbeats *heartbeats = &conn->owner->link.heartbeats;
    /* On a new path, only the connection knows the round trip. */
    uint64_t round_trip_ns = clamp(watch->round_trip_ns, heartbeats->round_trip_ns, ROUND_NS_MAX);
    uint64_t wait_ns = clamp(2 * round_trip_ns, watch->slowest_ns, UINT64_MAX) +
                       (heartbeats->is_overdue ? ANSWER_NS : LATE_ANSWER_NS);
    return watch->awaits_pong && now > watch->pinged_at + wait_ns;
}

static bool is_failing(const struct rpc_peer *peer, mono_ns now)
{
    const struct rpc_conn *conn = find_connection(peer);
    return conn ? peer->link.doubted_at || is_stuck(conn, now) : peer->link.heartbeats.is_overdue;
}

static bool is_working(const struct rpc_peer *peer)
{
    const struct rpc_conn *conn = find_connection(peer);
    return conn && conn->watch.is_on && peer->link.heartbeats.is_heard && !peer->link.wanted_since;
}

static bool has_offer(const struct rpc_link *link, mono_ns now)
{
    return link->offered_at && now < link->offered_at + OFFER_NS;
}

static struct rpc_path *find_probe(struct rpc_link *link, const struct rpc_path *path)
{
    for (uint32_t i = 0; i < link->probe_count; i++)
        if (rpc_path_equal(&link->probes[i], path))
            return &link->probes[i];
    return NULL;
}

/* ---- changing the path ---- */

void rpc_link_set_path(struct rpc_core *rc, struct rpc_peer *peer, const struct rpc_path *path)
{
    if (rpc_path_equal(&peer->path, path))
        return;
    peer->path = *path;
    list_each(struct rpc_conn, conn, &rc->conns, link)
    {
        if (conn->owner == peer) /* Do not wait for a probe on the old path. */
            conn->watch.has_probe = false;
    }
    for (int cls = 0; cls < RPC_CLASS_COUNT; cls++) {
        struct rpc_conn *conn = peer->conns[cls];
        if (!conn || rpc_path_equal(&conn->path, path))
            continue;
        rpc_watch_retire(conn);
        rpc_watch_ping(conn, false);
        if (conn->state == RPC_DIALLING && path->count)
            rpc_conn_break(conn, "the path to the node has changed");
    }
}

/* A link that fails soon after it has healed is avoided for twice as long as the last time. */
static void change_path(struct rpc_core *rc, struct rpc_peer *peer, const struct rpc_path *path)
{
    struct rpc_link *link = &peer->link;
    mono_ns now = rc->core->now;
    struct buf relays = {0};
    if (!path->count) {
        link->returned_at = now;
        log_event(rc->rpc->env->log, LOG_INFO, "link_direct", LOG_U64("peer", peer->id));
        return;
    }
    bool is_flapping = now < link->returned_at + HOLD_NS_MAX;
    link->hold_ns = clamp(is_flapping ? 2 * link->hold_ns : 0, ROUND_NS_MAX, HOLD_NS_MAX);
    link->direct_at = now + link->hold_ns;
    rpc_path_print(&relays, path, ",");
    log_event(rc->rpc->env->log, LOG_WARN, "link_relayed", LOG_U64("peer", peer->id),
              LOG_TEXT("relays", buf_text(&relays)));
    buf_done(&relays);
}

void rpc_link_dialed(struct rpc_conn *conn)
{
    struct rpc_core *rc = conn->rc;
    struct rpc_peer *peer = conn->owner;
    struct rpc_link *link = &peer->link;
    mono_ns now = rc->core->now;
    struct rpc_path *tried = conn->is_probe ? find_probe(link, &conn->path) : NULL;
    if (tried)
        *tried = link->probes[--link->probe_count];
    if (conn->state == RPC_DIALLING && conn->peer && conn->path.count)
        rpc_peer_set_path(rc->rpc, peer->id, &direct);
    if (conn->state != RPC_UP) {
        if (link->probed_since && tried && rpc_path_equal(&conn->path, &peer->path)) {
            link->is_refused = true;
            rpc_link_doubt(rc, peer);
        }
        return;
    }
    link->padded_at = link->connected_at = now;
    link->probed_since = 0;
    link->is_refused = false;
    if (!conn->is_probe || !(is_failing(peer, now) || conn->path.count < peer->path.count))
        return;
    struct rpc_conn *old = peer->conns[RPC_LIVENESS];
    rpc_watch_adopt(conn);
    if (old && (old->state != RPC_UP || is_stuck(old, now)))
        rpc_conn_break(old, "it made no progress");
    link->doubted_at = 0;
    if (link->heartbeats.is_overdue)
        link->switching_until = now + SWITCH_NS + 2 * conn->watch.round_trip_ns;
    if (!rpc_path_equal(&conn->path, &peer->path))
        change_path(rc, peer, &conn->path);
    rpc_peer_set_path(rc->rpc, peer->id, &conn->path);
}

/* ---- searching ---- */

void rpc_link_doubt(struct rpc_core *rc, struct rpc_peer *peer)
{
    struct rpc_conn *conn = find_connection(peer);
    if (rc->core->index || !conn || !conn->watch.is_on || peer->link.doubted_at)
        return;
    peer->link.doubted_at = rc->core->now;
    rpc_watch_ping(conn, true);
}

/* Returns false if the path is being tried already, or too many others are. */
static bool start_probe(struct rpc_core *rc, struct rpc_peer *peer, const struct rpc_path *path)
{
    struct rpc_link *link = &peer->link;
    uint32_t relayed = link->probe_count - (find_probe(link, &direct) != NULL);
    if (find_probe(link, path) || (path->count && relayed == RPC_RELAYED_PROBES_MAX))
        return false;
    link->probes[link->probe_count++] = *path;
    if (!link->probed_since && rpc_path_equal(path, &peer->path))
        link->probed_since = rc->core->now;
    rpc_conn_probe(rc, peer, RPC_LIVENESS, path);
    return true;
}

/* Without a connection, the heartbeats dial by themselves until another node reaches the peer. */
static void search(struct rpc_core *rc, struct rpc_peer *peer, mono_ns now)
{
    struct rpc_link *link = &peer->link;
    uint64_t round_trip_ns = link->heartbeats.round_trip_ns;
    bool is_offered = has_offer(link, now);
    if (is_offered && link->relay_at && now >= link->relay_at && now <= link->direct_at &&
        start_probe(rc, peer, &link->offer)) {
        link->relay_at = 0;
        link->relay_tries++;
        link->offer_rank = UINT32_MAX;
    }
    if (now < link->direct_at || !(is_offered || find_connection(peer) || peer->path.count))
        return;
    start_probe(rc, peer, &direct);
    link->relay_at = now + HEAD_START_NS + round_trip_ns;
    link->direct_at =
        now + clamp((now - link->wanted_since) / 4 + HANDSHAKE_ROUND_TRIPS * round_trip_ns,
                    ROUND_NS_MIN, ROUND_NS_MAX);
}

static void send_ping(struct rpc_conn *conn, struct rpc_link *link, mono_ns now)
{
    uint64_t padded_ns =
        clamp(conn->rc->peers.count * PADDED_NS_PER_PEER, PADDED_NS_MIN, UINT64_MAX);
    if (conn->watch.awaits_pong)
        return;
    /* The peers take turns, so that a large cluster does not test all its links at once. There, an
     * unused connection also waits for its next heartbeat. */
    uint64_t phase_ns = (atomic_load(&conn->rc->rpc->self) + conn->remote) * PADDED_NS_PER_PEER;
    bool is_padded =
        conn->out.len && (now + phase_ns) / padded_ns != (link->padded_at + phase_ns) / padded_ns;
    if (is_padded)
        link->padded_at = now;
    if (is_padded || (link->heartbeats.is_overdue && now > conn->watch.pinged_at + ANSWER_NS))
        rpc_watch_ping(conn, is_padded);
}

bool rpc_link_update(struct rpc *rpc, node_id id, const struct rpc_heartbeats *heartbeats)
{
    struct rpc_core *rc = rpc->cores[0];
    struct rpc_peer *peer = rpc_relay_member(rc, id);
    mono_ns now = rc->core->now;
    if (!peer || rc->stopping)
        return false;
    struct rpc_link *link = &peer->link;
    struct rpc_conn *conn = find_connection(peer);
    link->heartbeats = *heartbeats;
    if (conn)
        send_ping(conn, link, now);
    else
        link->doubted_at = 0;
    bool needs_path = is_failing(peer, now);
    if (!needs_path && !heartbeats->is_overdue) {
        link->wanted_since = link->offered_at = 0;
    } else if (!link->wanted_since) {
        link->wanted_since = rc->newest_search_at = now;
        link->direct_at = link->relay_at = link->relay_tries = 0;
    }
    if (link->wanted_since)
        buf_put_le16(&rc->wanted, (uint16_t)id);
    if (needs_path) {
        link->direct_at = clamp(link->direct_at, 0, now + ROUND_NS_MAX);
        search(rc, peer, now);
    } else if (peer->path.count && now >= link->direct_at) {
        link->direct_at = now + ROUND_NS_MAX;
        start_probe(rc, peer, &direct);
    }
    return now < link->switching_until;
}

struct rpc_link_status rpc_link_status(struct rpc *rpc, node_id id)
{
    const struct rpc_peer *peer = rpc_relay_member(rpc->cores[0], id);
    mono_ns now = rpc->cores[0]->core->now;
    if (!peer)
        return (struct rpc_link_status){0};
    const struct rpc_link *link = &peer->link;
    bool is_hidden = (peer->down || !find_connection(peer)) && has_offer(link, now) &&
                     now > link->offered_since + BLOCKED_NS;
    bool is_closed =
        link->doubted_at && now > link->doubted_at + DOUBTED_NS && !link->heartbeats.is_overdue;
    return (struct rpc_link_status){.path = peer->path, .is_blocked = is_hidden || is_closed};
}

/* ---- peers that accept no new connection (N9) ---- */

bool rpc_link_is_closed(struct rpc *rpc, node_id id)
{
    const struct rpc_peer *peer = rpc_relay_member(rpc->cores[0], id);
    return peer && peer->link.is_refused && find_connection(peer) &&
           !peer->link.heartbeats.is_overdue &&
           rpc->cores[0]->core->now > peer->link.probed_since + CLOSED_NS;
}

/* A failed probe starts a search, which repeats the test from then on. */
static bool test_port(struct rpc_core *rc, struct rpc_peer *peer)
{
    const struct rpc_conn *conn = find_connection(peer);
    if (!conn || !conn->watch.is_on || peer->link.is_refused)
        return false;
    if (rc->core->now < peer->link.connected_at + PORT_TEST_NS)
        return true;
    start_probe(rc, peer, &peer->path);
    return false;
}

bool rpc_link_test_port(struct rpc *rpc, node_id id)
{
    struct rpc_peer *peer = rpc_relay_member(rpc->cores[0], id);
    return peer && !rpc->cores[0]->stopping && test_port(rpc->cores[0], peer);
}

void rpc_link_give_up(struct rpc *rpc, node_id id)
{
    const struct rpc_peer *peer = rpc_relay_member(rpc->cores[0], id);
    struct rpc_conn *conn = peer ? find_connection(peer) : NULL;
    if (!conn)
        return;
    log_event(rpc->env->log, LOG_WARN, "link_given_up", LOG_U64("peer", id));
    rpc_conn_break(conn, "the node accepts no new connections");
}

/* An asking node that has not used an offer for a whole round may be unable to. */
static void note_asked(struct rpc_core *rc, struct rpc_peer *peer)
{
    struct rpc_link *link = &peer->link;
    mono_ns now = rc->core->now;
    if (now > link->asked_at + OFFER_NS)
        link->asked_since = now;
    link->asked_at = now;
    if (now > link->asked_since + ROUND_NS_MIN)
        (void)test_port(rc, peer);
}

/* ---- offers ---- */

static void send_message(struct rpc_conn *conn, enum rpc_kind kind, const struct buf *message)
{
    struct rpc_header header = {
        .kind = (uint8_t)kind, .cls = conn->cls, .msg_len = (uint32_t)message->len};
    if (message->len)
        rpc_conn_send(conn, &header, message->data, NULL);
}

void rpc_link_ask(struct rpc *rpc)
{
    struct rpc_core *rc = rpc->cores[0];
    mono_ns now = rc->core->now;
    uint64_t interval_ns = clamp((now - rc->newest_search_at) / 8, 0, ASK_NS_MAX);
    if (rc->wanted.len && now >= rc->asked_at + interval_ns) {
        size_t count = rc->peers.entry_count, first = prng_below(&rc->jitter, count);
        rc->asked_at = now;
        for (size_t i = 0, asked = 0; i < count && asked < ASKED_NODES_MAX; i++) {
            const struct rpc_peer *peer = rc->peers.entries[(first + i) % count].value;
            if (!peer || !is_working(peer) || peer->path.count || !rpc_relay_member(rc, peer->id))
                continue;
            send_message(find_connection(peer), RPC_PATH_ASK, &rc->wanted);
            asked++;
        }
    }
    buf_reset(&rc->wanted);
}

/* The links of an offered path may have begun to lose large packets with the one that failed. */
static void recheck(struct rpc_peer *peer, mono_ns now)
{
    struct rpc_conn *conn = find_connection(peer);
    if (!conn || conn->watch.awaits_pong || now < peer->link.padded_at + RECHECK_NS)
        return;
    peer->link.padded_at = now;
    rpc_watch_ping(conn, true);
}

void rpc_link_answer(struct rpc_conn *conn, struct buf_reader question)
{
    struct buf offers = {0};
    if (!rpc_relay_member(conn->rc, conn->remote))
        return;
    for (int i = 0; i < RPC_NODES_MAX && buf_reader_left(&question) >= 2; i++) {
        struct rpc_peer *peer = rpc_relay_member(conn->rc, buf_take_le16(&question));
        if (!peer || !is_working(peer))
            continue;
        buf_put_le16(&offers, (uint16_t)peer->id);
        rpc_path_put(&offers, &peer->path);
        recheck(peer, conn->rc->core->now);
        note_asked(conn->rc, peer);
    }
    send_message(conn, RPC_PATH_OFFER, &offers);
    buf_done(&offers);
}

/* The first try takes the shortest offer that arrived first. Later tries choose at random, so that
 * a relay that does not work cannot hide one that does. */
static void take_offer(struct rpc_conn *from, struct rpc_link *link, const struct rpc_path *path)
{
    mono_ns now = from->rc->core->now;
    uint32_t rank =
        link->relay_tries ? (uint32_t)prng_below(&from->rc->jitter, UINT32_MAX) : path->count;
    if (!has_offer(link, now)) {
        link->offered_since = now;
        link->offer_rank = UINT32_MAX;
    }
    link->offered_at = now;
    link->switching_until = clamp(now + SWITCH_NS, link->switching_until, UINT64_MAX);
    recheck(from->owner, now);
    if (rank < link->offer_rank && !find_probe(link, path)) {
        link->offer = *path;
        link->offer_rank = rank;
    }
}

void rpc_link_take_offers(struct rpc_conn *conn, struct buf_reader offers)
{
    node_id self = atomic_load(&conn->rc->rpc->self);
    for (int i = 0; i < RPC_NODES_MAX && conn->owner && buf_reader_left(&offers); i++) {
        struct rpc_peer *peer = rpc_relay_member(conn->rc, buf_take_le16(&offers));
        struct rpc_path offer = rpc_path_take(&offers), path;
        if (offers.bad)
            return;
        if (peer && peer->link.wanted_since && rpc_path_derive(self, conn->remote, &offer, &path) &&
            path.count)
            take_offer(conn, &peer->link, &path);
    }
}
