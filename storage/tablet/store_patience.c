/* store_patience.c: computes the grace period ("patience") that this node adds to its failure
 * detection timeouts.
 *
 * A missing heartbeat proves little while either node is starved of CPU (starvation.h), or when
 * this node has itself just been paused. The grace period then delays elections, leaders stepping
 * down, declaring a node dead and revoking its lease. It never extends a lease, so a wrong value
 * only costs time. A node that refuses connections gets no grace period, because a slow process
 * still accepts connections and a dead one does not.
 *
 * A node that others still reach also gets a grace period while the path to it is replaced.
 */
#include "storage/tablet/store_int.h"

enum { PAUSE_US_MIN = 4 * STORE_HEARTBEAT_MS * 1000, SWITCH_PATIENCE_MS = 2000 };

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Returns for how long this process has been stalled (for example by SIGSTOP), or 0 if it is not
 * stalled. Such a pause is detected from the heartbeat timer being overdue, and lasts until the
 * timer fires. */
static uint64_t open_pause_us(const struct store *store, uint64_t now_us)
{
    uint64_t fired_us = atomic_load(&store->live.fired_us);
    return fired_us && now_us > fired_us + PAUSE_US_MIN ? now_us - fired_us : 0;
}

/* Returns the length of the current or most recent stall of this process, or 0. A stall that has
 * ended is reported for STORE_SUPPORT_MS more, which gives the other nodes time to answer a
 * heartbeat. */
static uint64_t recent_pause_us(const struct store *store)
{
    uint64_t now_us = store_now_us(store);
    uint64_t open_us = open_pause_us(store, now_us);
    bool counts = now_us < atomic_load(&store->patience.pause_counts_until_us);
    return larger(open_us, counts ? atomic_load(&store->patience.pause_us) : 0);
}

static bool deserves_patience(const struct store_peer *peer)
{
    return atomic_load(&peer->was_alive) && !atomic_load(&peer->is_unreachable);
}

static uint64_t switch_patience_ms(const struct store_peer *peer)
{
    return atomic_load(&peer->is_switching) && atomic_load(&peer->was_alive) ? SWITCH_PATIENCE_MS
                                                                             : 0;
}

static uint32_t sample_cores(struct store *store, uint64_t now_us)
{
    uint32_t patience_ms = 0;
    for (uint32_t i = 0; i < store->runtime->core_count; i++) {
        struct store_core *sc = &store->cores[i];
        uint64_t waited_us = env_cpu_wait_ns(store->env, sc->core) / 1000;
        patience_ms =
            (uint32_t)larger(patience_ms, starvation_sample(&sc->starvation, now_us, waited_us));
    }
    bool was_starved = atomic_exchange(&store->patience.own_ms, patience_ms) != 0;
    if (store->log && patience_ms && !was_starved)
        log_event(store->log, LOG_WARN, "cpu_starved", LOG_U64("patience_ms", patience_ms));
    if (store->log && !patience_ms && was_starved)
        log_event(store->log, LOG_INFO, "cpu_starvation_ended", LOG_U64("patience_ms", 0));
    return patience_ms;
}

bool store_patience_update(struct store *store, uint64_t now_us)
{
    uint64_t pause_us = open_pause_us(store, now_us);
    if (pause_us && (pause_us >= atomic_load(&store->patience.pause_us) ||
                     now_us >= atomic_load(&store->patience.pause_counts_until_us))) {
        atomic_store(&store->patience.pause_us, pause_us);
        atomic_store(&store->patience.pause_counts_until_us,
                     now_us + STORE_SUPPORT_MS * UINT64_C(1000));
    }
    /* The total pause time is updated before the time at which the heartbeat timer last fired.
     * Another core may therefore count this pause twice for a moment, but never misses it. */
    atomic_fetch_add(&store->patience.paused_us, pause_us ? pause_us - PAUSE_US_MIN : 0);
    atomic_store(&store->live.fired_us, now_us);

    uint64_t any_ms = sample_cores(store, now_us);
    for (uint32_t node = 1; node <= store->n_nodes; node++) {
        struct store_peer *peer = &store->peers[node];
        atomic_store(&peer->is_unreachable, rpc_peer_is_unreachable(store->rpc, node));
        any_ms = larger(any_ms, switch_patience_ms(peer));
        if (deserves_patience(peer))
            any_ms = larger(any_ms, atomic_load(&peer->patience_ms));
    }
    atomic_store(&store->patience.any_ms, (uint32_t)any_ms);
    return pause_us != 0;
}

uint64_t store_patience_us(const struct store *store, uint32_t node)
{
    uint64_t patience_ms = atomic_load(&store->patience.own_ms);
    if (node != store->node) {
        if (node == 0 || node > store->n_nodes)
            return 0;
        uint64_t switch_ms = switch_patience_ms(&store->peers[node]);
        if (!deserves_patience(&store->peers[node]))
            return switch_ms * 1000;
        patience_ms = larger(patience_ms, switch_ms);
        patience_ms = larger(patience_ms, atomic_load(&store->peers[node].patience_ms));
    }
    return larger(patience_ms * 1000, recent_pause_us(store));
}

uint64_t store_patience_any_us(const struct store *store)
{
    return larger(atomic_load(&store->patience.any_ms) * UINT64_C(1000), recent_pause_us(store));
}

uint64_t store_paused_us(const struct store *store)
{
    uint64_t open_us = open_pause_us(store, store_now_us(store));
    return atomic_load(&store->patience.paused_us) + (open_us ? open_us - PAUSE_US_MIN : 0);
}
