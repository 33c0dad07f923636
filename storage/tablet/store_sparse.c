/* store_sparse.c: decides which peers to ping when heartbeats are sparse. */
#include "storage/tablet/store_sparse.h"

#include "base/config/optimization.h"
#include "storage/tablet/store_int.h"
#include "storage/tablet/zone_map.h"

enum {
    SUPPORT_US = STORE_SUPPORT_MS * 1000,
    /* A monitor suspects a node after this much silence, and the node then has ANSWER_US to answer
     * each peer. The sum is about STORE_SUPPORT_MS, so a failure is noticed as early as in a small
     * cluster. */
    SUSPECT_US = (STORE_SPARSE_TURNS + 2) * STORE_HEARTBEAT_MS * 1000,
    ANSWER_US = 400000,
    /* The interval between two pings of an ordinary peer is this long for each node. */
    ROTATION_US_PER_NODE = 100000,
};

bool store_is_sparse(const struct store *store)
{
    return atomic_load(&store->sparse.is_on);
}

bool store_is_large(const struct store *store)
{
    return store_is_sparse(store) &&
           node_set_count(node_set_load(&store->membership.known)) > STORE_VOTERS_MAX;
}

struct node_set store_monitors(const struct store *store)
{
    return node_set_load(&store->sparse.monitors);
}

static void shorten_life(struct store_peer *peer, uint64_t until_us)
{
    if (atomic_load(&peer->alive_until_us) > until_us)
        atomic_store(&peer->alive_until_us, until_us);
}

void store_sparse_publish(struct store *store)
{
    const struct store_identity *id = &store->dir->identity;
    struct node_set known = store_identity_known(id);
    bool is_sparse = node_set_count(known) >= OPTIMIZATION(sparse_heartbeat_nodes);
    /* The nodes that will vote are included, so that their support is there when it counts. */
    struct node_set monitors = node_set_union(store_identity_counted(id), zone_wanted_voters(id));
    monitors = node_set_union(monitors, node_set_load(&store->routes[0].holders));
    /* The clock offset check compares with the monitors, and needs at least two others. */
    if (!is_sparse || node_set_count(monitors) < PLACE_REPLICAS)
        monitors = known;
    node_set_store(&store->sparse.monitors, monitors);
    atomic_store(&store->sparse.is_on, is_sparse);
    for (uint32_t node = 0; (node = node_set_next(id->roster.gone, node));)
        shorten_life(&store->peers[node], store_now_us(store) + SUPPORT_US);
}

/* Pings the nodes from the next turn on, and declares those lost that do not answer in time. */
static void probe(struct store *store, struct node_set nodes, uint64_t answer_us)
{
    uint64_t now_us = store_now_us(store);
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        struct store_peer *peer = &store->peers[node];
        shorten_life(peer, now_us + answer_us);
        peer->probed_at_us = now_us;
        peer->ping_turn = store->live.turn_count;
    }
}

void store_sparse_hear(struct store *store, uint32_t from, struct node_set suspects)
{
    struct node_set fresh = node_set_minus(suspects, store->peers[from].suspects);
    store->peers[from].suspects = suspects;
    if (!node_set_is_empty(fresh))
        probe(store, node_set_minus(fresh, store_monitors(store)), ANSWER_US);
}

/* Returns the nodes of `ordinary` that have stopped pinging this monitor. */
static struct node_set find_suspects(const struct store *store, struct node_set ordinary,
                                     uint64_t now_us)
{
    struct node_set suspects = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(ordinary, node));) {
        const struct store_peer *peer = &store->peers[node];
        if (now_us > peer->heard_us + SUSPECT_US &&
            (peer->was_alive || node_set_has(store->peers[store->node].suspects, node)))
            node_set_add(&suspects, node);
    }
    return suspects;
}

/* Returns whether something has happened that must not wait for the rotation. The peers need to
 * know of a new suspect, a full disk and CPU starvation. A node that has lost its lease may be cut
 * off from the monitors, which then cannot tell it who else is unreachable. */
static bool has_news(struct store *store, struct node_set suspects)
{
    enum { PRESSURE_STEP = 20 };
    struct store_peer *self = &store->peers[store->node];
    uint32_t patience_ms = atomic_load(&store->patience.own_ms);
    bool is_full = store_disk_is_full(store);
    bool has_quorum = atomic_load(&store->lease.until_us) > store_now_us(store);
    uint8_t pressure_step = atomic_load(&self->pressure) / PRESSURE_STEP;
    bool is_news = pressure_step != store->sparse.told.pressure_step ||
                   !node_set_is_subset(suspects, self->suspects) ||
                   patience_ms != store->sparse.told.patience_ms ||
                   is_full != store->sparse.told.is_full ||
                   (store->sparse.told.had_quorum && !has_quorum);
    store->sparse.told.patience_ms = patience_ms;
    store->sparse.told.is_full = is_full;
    store->sparse.told.pressure_step = pressure_step;
    store->sparse.told.had_quorum = has_quorum;
    return is_news;
}

struct node_set store_sparse_turn(struct store *store, uint64_t now_us, bool is_late)
{
    struct node_set others = node_set_without(node_set_load(&store->membership.known), store->node);
    struct node_set monitors = store_monitors(store), ordinary = node_set_minus(others, monitors);
    struct node_set suspects = NODE_SET_EMPTY, due = NODE_SET_EMPTY;
    /* After a pause of this node, the pings of the others are still waiting to be read. */
    if (node_set_has(monitors, store->node))
        suspects =
            is_late ? store->peers[store->node].suspects : find_suspects(store, ordinary, now_us);
    if (has_news(store, suspects))
        probe(store, ordinary, SUPPORT_US);
    store_sparse_hear(store, store->node, suspects);
    bool is_sparse = store_is_sparse(store);
    for (uint32_t node = 0; (node = node_set_next(others, node));) {
        struct store_peer *peer = &store->peers[node];
        if (!peer->was_alive || node_set_has(monitors, node))
            shorten_life(peer, now_us + SUPPORT_US);
        if (is_sparse && (peer->alive_until_us > now_us + SUPPORT_US ||
                          store->live.turn_count < peer->ping_turn))
            continue;
        /* Pings to all peers leave in the same turn, which saves wake-ups. */
        peer->ping_turn = (store->live.turn_count / STORE_SPARSE_TURNS + 1) * STORE_SPARSE_TURNS;
        node_set_add(&due, node);
    }
    return due;
}

bool store_sparse_pings_back(struct store *store, uint32_t node)
{
    struct node_set monitors = store_monitors(store);
    if (!store_is_sparse(store) || node > store->node || !node_set_has(monitors, node) ||
        !node_set_has(monitors, store->node))
        return false;
    /* Of two monitors, the lower one sets the pace. The other waits one more turn for it. */
    store->peers[node].ping_turn = store->live.turn_count + STORE_SPARSE_TURNS + 1;
    return true;
}

static bool is_suspect(const struct store *store, uint32_t node)
{
    struct node_set monitors = store_monitors(store);
    for (uint32_t monitor = 0; (monitor = node_set_next(monitors, monitor));) {
        const struct store_peer *peer = &store->peers[monitor];
        if ((monitor == store->node || peer->was_alive) && node_set_has(peer->suspects, node))
            return true;
    }
    return false;
}

uint64_t store_sparse_extension_us(const struct store *store, uint32_t node, uint64_t sent_us)
{
    /* The answer to an earlier ping does not refute a suspicion. */
    if (node_set_has(store_monitors(store), node) || !store_is_sparse(store) ||
        sent_us < store->peers[node].probed_at_us || sent_us + SUPPORT_US <= store_now_us(store))
        return 0;
    /* A monitor that cannot hear the node would not notice its failure either. */
    if (is_suspect(store, node))
        return 0;
    return (uint64_t)node_set_count(node_set_load(&store->membership.known)) * ROTATION_US_PER_NODE;
}
