/* store_link.c: what a node has measured about its links to the other nodes. */
#include "storage/tablet/store_link.h"

#include "base/config/optimization.h"
#include "base/rpc/rpc_link.h"
#include "storage/tablet/store_int.h"

/* HEARD_US is longer than the interval between the sparse heartbeats that a monitor receives. */
enum { OVERDUE_US = 90000, HEARD_US = 220000 };

uint64_t store_round_trip_us(const struct store *store, uint32_t node)
{
    return node && node <= store->n_nodes ? atomic_load(&store->peers[node].round_trip_us) : 0;
}

uint64_t store_round_trip_us_max(const struct store *store)
{
    uint64_t longest_us = 0;
    for (uint32_t node = 1; node <= store->n_nodes; node++)
        if (store_round_trip_us(store, node) > longest_us && store->peers[node].was_alive)
            longest_us = store_round_trip_us(store, node);
    return longest_us;
}

bool store_node_is_distant(const struct store *store, uint32_t node)
{
    return node && node <= store->n_nodes && atomic_load(&store->peers[node].is_distant);
}

void store_link_sample(struct store_peer *peer, uint64_t round_trip_us, uint64_t now_us)
{
    enum { SLOW_COUNT_MIN = 8, SLOW_US_MIN = 1400000, NEAR_US = 30000000, NEAR_FACTOR = 4 };
    uint64_t least_us = (uint64_t)OPTIMIZATION(handoff_round_trip_us);
    if (round_trip_us < least_us)
        peer->near_until_us = now_us + NEAR_US;
    bool is_slow = round_trip_us >= least_us * (now_us < peer->near_until_us ? NEAR_FACTOR : 1);
    peer->slow_since_us = peer->slow_count ? peer->slow_since_us : now_us;
    peer->slow_count = is_slow ? peer->slow_count + (peer->slow_count < SLOW_COUNT_MIN) : 0;
    bool is_distant =
        peer->slow_count == SLOW_COUNT_MIN && now_us >= peer->slow_since_us + SLOW_US_MIN;
    if (is_distant != atomic_load(&peer->is_distant))
        atomic_store(&peer->is_distant, is_distant);
}

/* Returns whether this node and the live peers that accept new connections are a majority. */
static bool has_accepting_majority(struct store *store)
{
    struct node_set counted = store_nodes_counted(store), accepting = node_set_of(store->node);
    for (uint32_t node = 0; (node = node_set_next(counted, node));)
        if (store->peers[node].was_alive && rpc_link_test_port(store->rpc, node))
            node_set_add(&accepting, node);
    return node_set_is_majority(accepting, counted);
}

/* Old connections would let such a peer lead groups that some nodes cannot reach (links.md, N9).
 * A failed handshake proves nothing while either node is starved of CPU. */
static void give_up_if_closed(struct store *store, uint32_t node)
{
    if (rpc_link_is_closed(store->rpc, node) && !atomic_load(&store->patience.own_ms) &&
        !atomic_load(&store->peers[node].patience_ms) && has_accepting_majority(store))
        rpc_link_give_up(store->rpc, node);
}

void store_link_update(struct store *store, uint64_t now_us)
{
    for (uint32_t node = 1; node <= store->n_nodes; node++) {
        struct store_peer *peer = &store->peers[node];
        uint64_t round_trip_us = atomic_load(&peer->round_trip_us);
        struct rpc_heartbeats heartbeats = {
            .round_trip_ns = round_trip_us * 1000,
            .is_overdue =
                peer->unanswered_us && now_us > peer->unanswered_us + OVERDUE_US + round_trip_us,
            .is_heard = peer->heard_us && now_us < peer->heard_us + HEARD_US};
        bool is_switching = rpc_link_update(store->rpc, node, &heartbeats);
        if (is_switching != atomic_load(&peer->is_switching))
            atomic_store(&peer->is_switching, is_switching);
        give_up_if_closed(store, node);
    }
    rpc_link_ask(store->rpc);
}
