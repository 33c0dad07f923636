/* store_live.c: which nodes are alive, measured per pair of nodes.
 *
 *     u8 version = 2 | u8 kind (1 ping, 2 pong) | u8 disk full | u32 boot epoch
 *     u64 sent (the sender's boot clock, us; a pong repeats the ping's) | u64 wall clock sent
 *     u64 wall clock of the writer | u64 hlc
 *     u32 version of its roster | u8 in place | u8 flags
 *     u32 patience asked for, ms | u32 revocations of support for the receiver
 *     the sender's suspects, by node_set_put, if it has any or more follows (store_sparse.h)
 *     u8 write pressure, if it has any (store_stall.h)
 *     payload: the roster, for who has not said that he has it
 *
 * Each node pings each other every 50 ms on the liveness connection, from core 0. An answer means
 * that the other believed us alive when it answered: for STORE_SUPPORT_MS from our sending. What
 * raft's leases rest on is measured per group inside raft (raft.h, invariant 5); this here is what
 * gateways, routes and idle groups go by: when a node's support ends, groups it led are woken so
 * that they elect, and calls to it fail. What runs here for a node goes on a little longer: it may
 * only have stood still, and asks for it again.
 *
 * Two readings of the same exchange: alive_until, what the other promised us, counted from our
 * sending, and promised, what we promised it, counted from our answer: the second ends later. So
 * once a majority says that its promises to a node have run out, that node knows by its own clock
 * that it is cut off, and whoever supports it again begins a new period (quorum_since).
 *
 * A lapse of that support ends the node's table locks only if a majority has told a schema change
 * about it. Each pong says how often its sender has done so (transactions.md, S12).
 *
 * In a large cluster most pairs of nodes exchange heartbeats rarely: see store_sparse.h.
 *
 * A node whose log writer owes a sync for longer than STORE_GRAY_MS sends nothing: a stalled disk
 * shall look like a dead node.
 *
 * A node whose wall clock is off (hlc.h) is fenced: it serves nothing, and must not keep those from
 * leading who can. As long as it is fenced it resigns what it leads, again if it is elected again.
 */
#include "base/runtime/periodic.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/placement_pin.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_sparse.h"
#include "storage/tablet/store_stall.h"

enum { HEARTBEAT_VERSION = 2, PING = 1, PONG = 2 };
/* Before cluster version 15, a node takes any flag for REPORT_LEADS, which only delays a drain. */
enum { REPORT_LEADS = 1, REPORT_OUTDATED_PINS = 2, REPORT_WORKERS = 4, REPORT_SERVES_ALL = 8 };
enum { IDLE_TICK_EVERY = 2, SUPPORT_US = STORE_SUPPORT_MS * 1000 };

struct heartbeat {
    uint8_t kind;
    uint32_t boot_epoch;
    uint64_t sent_us;
    uint64_t sent_wall_us;
    uint64_t wall_us;
    hlc_time hlc;
    struct store_report report;
    uint32_t patience_ms;
    uint32_t revocations;
    struct node_set suspects;
    uint8_t pressure;
};

static void put_heartbeat(struct buf *out, const struct heartbeat *hb)
{
    buf_put_u8(out, HEARTBEAT_VERSION);
    buf_put_u8(out, hb->kind);
    buf_put_u8(out, hb->report.disk_full);
    buf_put_le32(out, hb->boot_epoch);
    buf_put_le64(out, hb->sent_us);
    buf_put_le64(out, hb->sent_wall_us);
    buf_put_le64(out, hb->wall_us);
    buf_put_le64(out, hb->hlc);
    buf_put_le32(out, hb->report.roster_version);
    buf_put_u8(out, hb->report.in_place);
    buf_put_u8(out, (hb->report.leads ? REPORT_LEADS : 0) |
                        (hb->report.has_outdated_pins ? REPORT_OUTDATED_PINS : 0) |
                        (hb->report.runs_workers ? REPORT_WORKERS : 0) |
                        (hb->report.serves_all ? REPORT_SERVES_ALL : 0));
    buf_put_le32(out, hb->patience_ms);
    buf_put_le32(out, hb->revocations);
    if (!node_set_is_empty(hb->suspects) || hb->pressure)
        node_set_put(out, hb->suspects);
    if (hb->pressure)
        buf_put_u8(out, hb->pressure);
}

static bool take_heartbeat(const struct rpc_in *in, struct heartbeat *hb)
{
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    hb->kind = buf_take_u8(&msg);
    hb->report.disk_full = buf_take_u8(&msg);
    hb->boot_epoch = buf_take_le32(&msg);
    hb->sent_us = buf_take_le64(&msg);
    hb->sent_wall_us = buf_take_le64(&msg);
    hb->wall_us = buf_take_le64(&msg);
    hb->hlc = buf_take_le64(&msg);
    hb->report.roster_version = buf_take_le32(&msg);
    hb->report.in_place = buf_take_u8(&msg);
    uint8_t flags = buf_take_u8(&msg);
    hb->report.leads = flags & REPORT_LEADS;
    hb->report.has_outdated_pins = flags & REPORT_OUTDATED_PINS;
    hb->report.runs_workers = flags & REPORT_WORKERS;
    hb->report.serves_all = flags & REPORT_SERVES_ALL;
    hb->patience_ms = buf_take_le32(&msg);
    hb->revocations = buf_take_le32(&msg);
    if (buf_reader_left(&msg))
        hb->suspects = node_set_take(&msg);
    if (buf_reader_left(&msg))
        hb->pressure = buf_take_u8(&msg);
    return !msg.bad && version == HEARTBEAT_VERSION && (hb->kind == PING || hb->kind == PONG);
}

static struct heartbeat make_heartbeat(struct store *store, uint8_t kind)
{
    /* While routes change, a report takes a pass over all groups, which a monitor cannot afford for
     * each answer. The membership version must be current all the same (membership.md, M3). */
    if (kind == PING || !store_is_sparse(store) ||
        store->live.report.roster_version != store_roster_version(store))
        store->live.report = store_report_of(store, store->node);
    return (struct heartbeat){.kind = kind,
                              .pressure = atomic_load(&store->peers[store->node].pressure),
                              .boot_epoch = store_boot_epoch(store),
                              .wall_us = env_wall_us(store->env),
                              .hlc = hlc_last(&store->hlc),
                              .patience_ms = atomic_load(&store->patience.own_ms),
                              .suspects = store->peers[store->node].suspects,
                              .report = store->live.report};
}

static void send_heartbeat(struct store *store, uint32_t node, const struct heartbeat *hb)
{
    struct buf msg = {0};
    put_heartbeat(&msg, hb);
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_LIVENESS,
                            .cls = RPC_LIVENESS,
                            .msg = msg.data,
                            .msg_len = msg.len};
    /* An ordinary peer's report is old. If its record is too, the monitors send it a newer one. */
    bool is_served = hb->kind == PING && store->peers[node].was_alive &&
                     !node_set_has(store_monitors(store), node);
    if (store->peers[node].report.roster_version < hb->report.roster_version && !is_served) {
        call.payload = store->membership.record.data;
        call.payload_len = store->membership.record.len;
    }
    if (hb->kind == PING && !store->peers[node].unanswered_us)
        store->peers[node].unanswered_us = hb->sent_us;
    (void)rpc_send(store->runtime->cores[0], store->rpc, &call);
    buf_done(&msg);
}

uint64_t store_log_stalled_ms(const struct store *store)
{
    struct wal_stats stats;
    uint64_t alive_us = atomic_load(&store->live.log_alive_us);
    uint64_t ms = (store_now_us(store) - alive_us) / 1000;
    wal_stats_get(store->wal, &stats);
    return alive_us && stats.has_pending && ms > STORE_GRAY_MS ? ms : 0;
}

/* The log writer has had something to do for too long. */
static bool log_is_stuck(struct store *store, uint64_t now_us)
{
    struct wal_stats stats;
    wal_stats_get(store->wal, &stats);
    if (!stats.has_pending || stats.syncs != store->live.log_syncs_seen) {
        store->live.log_syncs_seen = stats.syncs;
        atomic_store(&store->live.log_alive_us, now_us);
    }
    return now_us - atomic_load(&store->live.log_alive_us) >
           STORE_GRAY_MS * 1000u + store_patience_us(store, store->node);
}

/* Groups of this core that believe a lost node leads them elect; those a fenced node leads are
 * given up. */
static void tend_groups(struct core *core, struct core_msg *msg)
{
    struct store_core *sc = container_of(msg, struct store_core, tend);
    struct store *store = sc->store;
    bool fenced = hlc_is_fenced(&store->hlc);
    atomic_store(&sc->tend_posted, false);
    for (uint32_t i = 0; i < store->n_routes; i++) {
        struct group *group = store->routes[i].core == core->index ? store->routes[i].group : NULL;
        if (group && group->leader_node && !store_node_alive(store, group->leader_node))
            group_wake_up(group);
        if (group && fenced && group->role == RAFT_LEADER)
            group_resign(group);
    }
}

static void post_tending(struct store *store)
{
    for (uint32_t i = 0; i < store->runtime->core_count; i++) {
        struct store_core *sc = &store->cores[i];
        if (!atomic_exchange(&sc->tend_posted, true))
            core_post(sc->core, &sc->tend, tend_groups);
    }
}

static void tend_fence(struct store *store)
{
    if (hlc_is_fenced(&store->hlc))
        post_tending(store);
}

static void note_lost(struct store *store, struct store_peer *peer)
{
    if (store_patience_us(store, peer->node))
        atomic_store(&peer->lost_at_us, store_now_us(store));
    /* An ordinary peer's silence counts only from the pings that it has failed to answer. */
    if (store_is_sparse(store) && peer->heard_us + SUPPORT_US < store_now_us(store))
        peer->heard_us = store_now_us(store) - SUPPORT_US;
    peer->ping_turn = store->live.turn_count;
    peer->was_alive = false;
    atomic_fetch_add(&store->live.change_count, 1);
    if (store->log)
        log_event(store->log, LOG_WARN, "node_lost", LOG_U64("peer", peer->node));
    rpc_peer_down(store->rpc, peer->node, true); /* pings go on */
    post_tending(store);
}

/* Whether only patience keeps a majority alive: the lease is expected to come back. */
static bool awaits_slow_majority(const struct store *store)
{
    struct node_set counted = store_nodes_counted(store), slow = node_set_of(store->node);
    for (uint32_t node = 0; (node = node_set_next(counted, node));)
        if (store_patience_us(store, node) && store_node_alive(store, node))
            node_set_add(&slow, node);
    return node_set_has(store_nodes_serving(store), store->node) &&
           node_set_is_majority(slow, counted);
}

static void fire_heartbeat(struct core *core, struct core_timer *timer)
{
    struct store *store = container_of(timer, struct store, live.timer);
    uint64_t now_us = store_now_us(store);
    /* After a pause of our own everybody looks dead: let answers come in first. */
    bool late = store_patience_update(store, now_us);
    store_stall_update(store);
    struct node_set due = store_sparse_turn(store, now_us, late);
    struct heartbeat hb = make_heartbeat(store, PING);
    hb.sent_us = now_us;
    hb.sent_wall_us = hb.wall_us;
    bool stuck = log_is_stuck(store, now_us);
    for (uint32_t node = 1; node <= store->n_nodes; node++) {
        struct store_peer *peer = &store->peers[node];
        if (node == store->node)
            continue;
        if (!stuck && node_set_has(due, node))
            send_heartbeat(store, node, &hb);
        if (peer->was_alive && !late && !store_node_alive(store, node))
            note_lost(store, peer);
        uint64_t silent_us = STORE_SILENT_MS * 1000u + store_patience_us(store, store->node);
        if (peer->heard_us && !late && !peer->was_alive && now_us - peer->heard_us > silent_us) {
            peer->heard_us = 0;
            rpc_peer_silent(store->rpc, node);
        }
    }
    if (!late)
        store_link_update(store, now_us);
    if (store_has_quorum(store))
        store->lease.cut_off_ms = 0;
    else if (!awaits_slow_majority(store))
        store->lease.cut_off_ms += STORE_HEARTBEAT_MS;
    tend_fence(store);
    if (++store->live.turn_count % IDLE_TICK_EVERY == 0)
        wal_idle_tick(store->wal);
    core_timer_start(core, timer, periodic_next(store->env, STORE_HEARTBEAT_MS * 1000000ull));
}

/* Until when a majority supports this node, as far as it knows. */
static uint64_t quorum_end(const struct store *store)
{
    struct node_set counted = store_nodes_counted(store), self = node_set_of(store->node);
    uint64_t end = node_set_equal(counted, self) ? UINT64_MAX : 0;
    if (!node_set_overlaps(store_nodes_serving(store), self))
        return 0;
    for (uint32_t node = 0; (node = node_set_next(node_set_minus(counted, self), node));) {
        uint64_t until = store->peers[node].counts_until_us;
        struct node_set as_long = self;
        for (uint32_t other = 0; (other = node_set_next(counted, other));)
            if (store->peers[other].counts_until_us >= until)
                node_set_add(&as_long, other);
        if (node_set_is_majority(as_long, counted) && until > end)
            end = until;
    }
    return end;
}

/* Whether a majority that supports this node now has revoked nothing since the last lease ended. */
static bool lapse_was_harmless(const struct store *store, uint64_t now_us)
{
    struct node_set counted = store_nodes_counted(store), unrevoked = node_set_of(store->node);
    for (uint32_t node = 0; (node = node_set_next(counted, node));) {
        const struct store_peer *peer = &store->peers[node];
        if (peer->counts_until_us > now_us && peer->unrevoked_since_us < store->lease.last_end_us)
            node_set_add(&unrevoked, node);
    }
    return store->lease.last_end_us && store->lease.last_version == store_roster_version(store) &&
           node_set_is_majority(unrevoked, counted);
}

void store_live_recount(struct store *store)
{
    uint64_t now_us = store_now_us(store), end = quorum_end(store);
    if (atomic_load(&store->lease.until_us) <= now_us) {
        atomic_store(&store->lease.since_us, now_us); /* first: who sees it sees its beginning */
        if (end > now_us && !lapse_was_harmless(store, now_us))
            atomic_store(&store->lease.locks_since_us, now_us);
    }
    atomic_store(&store->lease.until_us, end);
    if (end > now_us) {
        store->lease.last_end_us = end;
        store->lease.last_version = store_roster_version(store);
    }
}

static void note_revocations(struct store_peer *peer, const struct heartbeat *hb, uint64_t now_us)
{
    if (hb->revocations != peer->seen_revocations || hb->boot_epoch != peer->seen_boot_epoch)
        peer->unrevoked_since_us = now_us;
    peer->seen_revocations = hb->revocations;
    peer->seen_boot_epoch = hb->boot_epoch;
}

/* The clock offset check uses the best of a peer's last samples, so they must be recent. Only
 * monitors are pinged often enough, and their samples count once for each turn that they cover. */
static void sample_clock(struct store *store, uint32_t node, const struct heartbeat *hb)
{
    bool is_sparse = store_is_sparse(store);
    if (is_sparse && !node_set_has(store_monitors(store), node)) {
        hlc_forget_peer(&store->hlc, node);
        return;
    }
    for (int i = 0; i < (is_sparse ? STORE_SPARSE_TURNS : 1); i++)
        hlc_sample(&store->hlc, node, hb->sent_wall_us, hb->wall_us, env_wall_us(store->env));
}

static void sample_round_trip(struct store_peer *peer, uint64_t sample_us, uint64_t now_us)
{
    enum { RISE_DIVISOR = 16 };
    store_link_sample(peer, sample_us, now_us);
    uint64_t known_us = atomic_load(&peer->round_trip_us);
    if (sample_us > SUPPORT_US)
        sample_us = SUPPORT_US;
    if (known_us && sample_us > known_us)
        sample_us = known_us + (sample_us - known_us) / RISE_DIVISOR;
    atomic_store(&peer->round_trip_us, sample_us);
}

static void hear_pong(struct store *store, struct store_peer *peer, const struct heartbeat *hb)
{
    uint64_t now_us = store_now_us(store), until = hb->sent_us + SUPPORT_US;
    if (hb->sent_us > now_us || hb->sent_us < store->boot_us)
        return; /* to an earlier boot of ours */
    sample_round_trip(peer, now_us - hb->sent_us, now_us);
    peer->unanswered_us = 0;
    /* membership.md, M3 */
    if (hb->report.roster_version <= store_roster_version(store) && until > peer->counts_until_us) {
        peer->counts_until_us = until;
        note_revocations(peer, hb, now_us);
    }
    store_live_recount(store);
    until += store_sparse_extension_us(store, peer->node, hb->sent_us);
    if (atomic_load(&peer->alive_until_us) <= now_us)
        atomic_fetch_add(&store->live.change_count, 1);
    if (until > atomic_load(&peer->alive_until_us))
        atomic_store(&peer->alive_until_us, until);
    sample_clock(store, peer->node, hb);
    if (peer->was_alive || until <= now_us)
        return;
    atomic_store(&peer->is_unreachable, false);
    peer->was_alive = true;
    rpc_peer_down(store->rpc, peer->node, false);
    if (store->log)
        log_event(store->log, LOG_INFO, "node_alive", LOG_U64("peer", peer->node),
                  LOG_U64("boot_epoch", hb->boot_epoch));
}

struct heard {
    struct store *store;
    uint32_t from;
    struct heartbeat hb;
    const uint8_t *roster;
    size_t roster_len;
};

/* From anybody: who has been away for long may know none of today's nodes. */
static void hear_roster(struct store *store, const struct heard *h)
{
    if (!h->roster_len || h->hb.report.roster_version <= store_roster_version(store))
        return;
    buf_reset(&store->membership.received);
    buf_put(&store->membership.received, h->roster, h->roster_len);
    wait_queue_wake_all(&store->membership.news);
}

/* Returns whether a member keeps sending although no connection to it can be opened (links.md, N8).
 * Its first message after a silence or a restart does not count, as it may be reachable again. */
static bool is_deaf(const struct store *store, const struct heard *h)
{
    const struct store_peer *peer = &store->peers[h->from];
    return !peer->was_alive && h->hb.boot_epoch == atomic_load(&peer->boot_epoch) &&
           store_now_us(store) < peer->heard_us + SUPPORT_US &&
           node_set_has(store_nodes(store), h->from) &&
           rpc_peer_is_unreachable(store->rpc, h->from);
}

/* On core 0: it owns the peers' liveness and the clock's samples. */
static void hear(struct task *task, void *arg)
{
    const struct heard *h = arg;
    struct store *store = h->store;
    struct store_peer *peer = &store->peers[h->from];
    if (atomic_load(&store->stopping) || h->hb.boot_epoch < atomic_load(&peer->boot_epoch))
        return;
    hear_roster(store, h);
    if (h->from > store->n_nodes)
        return;
    bool may_answer = !is_deaf(store, h);
    peer->heard_us = store_now_us(store);
    peer->report = h->hb.report;
    store_sparse_hear(store, h->from, h->hb.suspects);
    atomic_store(&peer->patience_ms, h->hb.patience_ms < STARVATION_PATIENCE_MS_MAX
                                         ? h->hb.patience_ms
                                         : STARVATION_PATIENCE_MS_MAX);
    atomic_store(&peer->disk_full, h->hb.report.disk_full);
    atomic_store(&peer->pressure, h->hb.pressure);
    uint32_t known = atomic_exchange(&peer->boot_epoch, h->hb.boot_epoch);
    if (known != h->hb.boot_epoch)
        atomic_fetch_add(&store->live.change_count, 1);
    /* Started again before anybody missed it: who waits for its former life would wait for ever. */
    if (known && known != h->hb.boot_epoch && peer->was_alive)
        note_lost(store, peer);
    bool ahead = hlc_merge_heartbeat(&store->hlc, h->hb.hlc, h->hb.wall_us) != HLC_OK;
    if (ahead != peer->clock_ahead && store->log)
        log_event(store->log, LOG_WARN, ahead ? "clock_far_ahead" : "clock_right_again",
                  LOG_U64("peer", h->from));
    peer->clock_ahead = ahead;
    if (h->hb.kind == PONG) {
        hear_pong(store, peer, &h->hb);
        return;
    }
    struct heartbeat pong = make_heartbeat(store, PONG);
    pong.sent_us = h->hb.sent_us;
    pong.sent_wall_us = h->hb.sent_wall_us;
    if (log_is_stuck(store, store_now_us(store)) || !may_answer)
        return;
    atomic_store(&peer->promised_us, store_now_us(store) + SUPPORT_US);
    pong.revocations = atomic_load(&peer->revocations); /* After the promise, never before it. */
    send_heartbeat(store, h->from, &pong);
    if (store_sparse_pings_back(store, h->from)) {
        struct heartbeat ping = pong;
        ping.kind = PING;
        ping.sent_us = store_now_us(store);
        ping.sent_wall_us = ping.wall_us;
        send_heartbeat(store, h->from, &ping);
    }
}

int store_on_heartbeat(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    struct store_port *port = ctx;
    struct heard heard = {.store = atomic_load(&port->store),
                          .from = in->from,
                          .roster = in->payload,
                          .roster_len = in->payload_len};
    if (!heard.store)
        return 0;
    if (in->from == 0 || in->from > STORE_NODES_MAX || in->from == heard.store->node ||
        !take_heartbeat(in, &heard.hb))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed heartbeat");
    core_call(task, heard.store->runtime->cores[0], TASK_CONSENSUS, hear, &heard);
    return 0;
}

void store_live_start(struct store *store)
{
    atomic_store(&store->live.fired_us, store_now_us(store));
    core_timer_init(&store->live.timer, fire_heartbeat);
    core_timer_start(store->runtime->cores[0], &store->live.timer, env_mono_ns(store->env));
}

void store_live_stop(struct store *store)
{
    core_timer_stop(store->runtime->cores[0], &store->live.timer);
    atomic_store(&store->live.fired_us, 0);
}

bool store_node_drains(const struct store *store, uint32_t node)
{
    uint32_t epoch = atomic_load(&store->peers[node].drained_epoch);
    return node_set_has(store_nodes_leaving(store), node) ||
           (epoch && epoch == store_node_epoch(store, node));
}

void store_set_condition(struct store *store, enum node_condition condition, bool holds)
{
    atomic_store(&store->conditions[condition], holds);
}

struct store_report store_report_of(const struct store *store, uint32_t node)
{
    if (node != store->node)
        return store->peers[node].report;

    /* The routes must be at least as new as the reported version (membership.md, M3). */
    uint32_t version = store_roster_version(store);
    struct route_summary summary = route_summary_get(store);
    return (struct store_report){.roster_version = version,
                                 .in_place = !summary.moving_count,
                                 .leads = summary.is_leading,
                                 .has_outdated_pins = placement_pins_are_outdated(store),
                                 .disk_full = store_disk_is_full(store),
                                 .runs_workers = atomic_load(&store->conditions[NODE_RUNS_WORKERS]),
                                 .serves_all = atomic_load(&store->conditions[NODE_SERVES_ALL])};
}

bool store_node_alive(const struct store *store, uint32_t node)
{
    if (node == store->node)
        return true;
    if (node == 0 || node > store->n_nodes)
        return false;
    uint64_t until = atomic_load_explicit(&store->peers[node].alive_until_us, memory_order_relaxed);
    uint64_t now_us = store_now_us(store);
    return until > now_us || until + store_patience_us(store, node) > now_us;
}

bool store_node_is_appearing(const struct store *store, uint32_t node)
{
    if (node == 0 || node > store->n_nodes)
        return false;

    const struct store_peer *peer = &store->peers[node];
    bool has_answered = atomic_load(&peer->alive_until_us) != 0;
    return !has_answered && atomic_load(&peer->promised_us) > store_now_us(store);
}

uint32_t store_node_epoch(const struct store *store, uint32_t node)
{
    if (node == store->node)
        return store_boot_epoch(store);
    return node && node <= store->n_nodes ? atomic_load(&store->peers[node].boot_epoch) : 0;
}

bool store_has_quorum(const struct store *store)
{
    return atomic_load(&store->lease.until_us) > store_now_us(store);
}

bool store_has_quorum_since(const struct store *store, uint64_t since_us)
{
    return store->n_nodes == 1 ||
           (store_has_quorum(store) && atomic_load(&store->lease.since_us) < since_us);
}

bool store_is_unrevoked_since(const struct store *store, uint64_t since_us)
{
    return store->n_nodes == 1 ||
           (store_has_quorum(store) && atomic_load(&store->lease.locks_since_us) < since_us);
}

uint64_t store_cut_off_ms(const struct store *store)
{
    return atomic_load(&store->lease.cut_off_ms);
}

int store_name_silent(const struct store *store, struct node_set among, struct err *err)
{
    struct buf names = {0};
    uint32_t n = 0;
    for (uint32_t node = 0; (node = node_set_next(among, node));)
        if (!store_node_alive(store, node))
            buf_printf(&names, "%s%u", n++ ? ", " : "", node);
    if (n)
        err_hint(err, "There is no answer from node%s %s: see cairnctl status.", n > 1 ? "s" : "",
                 buf_text(&names));
    buf_done(&names);
    return err->code;
}

uint64_t store_clock_us(const struct store *store)
{
    return store_now_us(store);
}

bool store_revoke_support(const struct store *store, uint32_t node, uint64_t grace_us)
{
    struct store_peer *peer = &store->peers[node];
    if (store_node_alive(store, node))
        return false;
    /* What an earlier boot of ours promised is forgotten, so it counts as promised at this one. */
    uint64_t promised = atomic_load(&peer->promised_us), until = promised;
    if (until < store->boot_us + SUPPORT_US)
        until = store->boot_us + SUPPORT_US;
    if (until < atomic_load(&peer->lost_at_us))
        until = atomic_load(&peer->lost_at_us);
    if (store_now_us(store) < until + grace_us)
        return false;
    /* A pong that core 0 sends meanwhile either carries the new count or changes the promise. */
    atomic_fetch_add(&peer->revocations, 1);
    return atomic_load(&peer->promised_us) == promised;
}

uint64_t store_support_until(const struct store *store, uint32_t node)
{
    return atomic_load(&store->peers[node].promised_us);
}

uint32_t store_support_changes(const struct store *store)
{
    return atomic_load(&store->live.change_count);
}
