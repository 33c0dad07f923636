/* store_stall.c: turns write pressure into delays. */
#include "storage/tablet/store_stall.h"

#include "base/runtime/wait_event.h"
#include "storage/lsm/lsm_backlog.h"
#include "storage/tablet/store_int.h"

enum {
    BYTES_PER_MS_MAX = 512 << 10,
    HALVING_PRESSURE = LSM_PRESSURE_MAX / 10,
    FOLLOWER_PRESSURE_MAX = 8 * HALVING_PRESSURE,
    LARGE_WRITE_PRESSURE = 9 * HALVING_PRESSURE,
    LARGE_WRITE_BYTES = 64 << 10,
    PAUSE_MS_MAX = 10,
    NS_PER_MS = 1000000,
    SLOW_COMMAND_TURNS = 3000 / STORE_HEARTBEAT_MS,
    LASTING_TURNS = 2000 / STORE_HEARTBEAT_MS,
};

static uint8_t node_pressure(const struct store *store, uint32_t node)
{
    if (node == store->node) {
        uint8_t pressure = lsm_backlog_pressure(store->lsm);
        return pressure ? pressure : atomic_load(&store->stall.slow_turns) != 0;
    }
    const struct store_peer *peer = &store->peers[node];
    return atomic_load(&peer->was_alive) ? atomic_load(&peer->pressure) : 0;
}

void store_stall_update(struct store *store)
{
    if (atomic_exchange(&store->stall.has_slow_command, false))
        atomic_store(&store->stall.slow_turns, SLOW_COMMAND_TURNS);
    else if (atomic_load(&store->stall.slow_turns))
        atomic_fetch_sub(&store->stall.slow_turns, 1);
    atomic_store(&store->peers[store->node].pressure, node_pressure(store, store->node));
    uint8_t own = lsm_backlog_pressure(store->lsm);
    if (own && store->stall.turns < LASTING_TURNS)
        store->stall.turns++;
    else if (!own && store->stall.turns)
        store->stall.turns--;
    else
        store->stall.is_lasting = own;
    bool has_pressure = own;
    for (uint32_t node = 1; node <= store->n_nodes && !has_pressure; node++)
        has_pressure = node_pressure(store, node);
    atomic_store(&store->stall.has_pressure, has_pressure);
}

bool store_stall_has_pressure(const struct store *store)
{
    return atomic_load_explicit(&store->stall.has_pressure, memory_order_relaxed) ||
           lsm_node_is_throttling(store->lsm);
}

uint8_t store_stall_pressure(struct store *store, uint32_t group)
{
    struct store_route route;
    uint8_t most = 0;
    if (!store_stall_has_pressure(store) || !store_route(store, group, &route))
        return 0;
    for (uint32_t i = 0; i < route.n_replicas; i++) {
        uint8_t pressure = node_pressure(store, route.nodes[i]);
        if (route.nodes[i] != route.leader_node && pressure > FOLLOWER_PRESSURE_MAX)
            pressure = FOLLOWER_PRESSURE_MAX;
        most = pressure > most ? pressure : most;
    }
    return most;
}

static uint64_t bytes_per_ms(uint8_t pressure)
{
    if (pressure >= LSM_PRESSURE_MAX)
        return 0;
    uint64_t rate = BYTES_PER_MS_MAX >> pressure / HALVING_PRESSURE;
    return rate - rate / 2 * (pressure % HALVING_PRESSURE) / HALVING_PRESSURE;
}

/* Sleeps in short pauses, so that the delay follows the pressure and the number of writers. */
static int delay(struct task *task, struct store *store, uint32_t group, double bytes,
                 struct err *err)
{
    int code = 0;
    while (!code && bytes > 0 && !atomic_load(&store->stopping)) {
        uint8_t pressure = store_stall_pressure(store, group);
        if (!pressure)
            break;
        double rate = (double)bytes_per_ms(pressure) / atomic_load(&store->stall.writer_count);
        if (pressure >= LARGE_WRITE_PRESSURE && bytes >= LARGE_WRITE_BYTES)
            rate = 0;
        double pause_ms = bytes < rate * PAUSE_MS_MAX ? bytes / rate : PAUSE_MS_MAX;
        mono_ns start = env_mono_ns(store->env);
        code = task_sleep(task, (uint64_t)(pause_ms * NS_PER_MS), err);
        atomic_fetch_add(&store->stall.waited_ns, env_mono_ns(store->env) - start);
        bytes -= rate * PAUSE_MS_MAX;
    }
    return code;
}

int store_stall_wait(struct task *task, struct store *store, uint32_t group, uint64_t bytes,
                     struct err *err)
{
    /* The catalog stays writable, so that the table that causes a stall can be dropped. */
    uint8_t pressure = group == PLACE_SYSTEM_GROUP ? 0 : store_stall_pressure(store, group);
    if (!pressure)
        return 0;
    /* A timer cannot be shorter than a millisecond, so one small write waits for several. */
    uint64_t least = bytes_per_ms(pressure);
    if (bytes < least) {
        if (atomic_fetch_add(&store->stall.unpaid_bytes, bytes) + bytes < least)
            return 0;
        atomic_store(&store->stall.unpaid_bytes, 0);
        bytes = least;
    }
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_WRITE_STALL);
    atomic_fetch_add(&store->stall.writer_count, 1);
    int code = delay(task, store, group, (double)bytes, err);
    atomic_fetch_sub(&store->stall.writer_count, 1);
    wait_event_end(task, outer);
    return code;
}

bool store_stall_is_lasting(const struct store *store)
{
    return store->stall.is_lasting;
}

bool store_stall_blocks_disk(const struct store *store)
{
    return lsm_node_is_throttling(store->lsm) && !lsm_node_is_full(store->lsm);
}

uint64_t store_stall_waited_us(const struct store *store)
{
    return atomic_load(&store->stall.waited_ns) / 1000;
}
