/* store_state.c: accessors for the state of a store that may be called from any core, and the
 * handling of fatal store errors. */
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store_int.h"
#include "storage/tablet/store_lsm.h"
#include "storage/tablet/store_requests.h"

/* ---- fatal errors ---- */

static void report_fatal(struct core *core, struct core_msg *msg)
{
    struct store *store = container_of(msg, struct store, fatal.msg);
    if (store->log)
        log_event(store->log, LOG_ERROR, "store_failed", LOG_ERR(&store->fatal.err));
    if (store->config.on_fatal)
        store->config.on_fatal(store->config.fatal_arg, &store->fatal.err);
    atomic_store(&store->fatal.is_posted, false);
}

void store_fail(struct store *store, const struct err *err)
{
    if (atomic_exchange(&store->failed, true))
        return;
    store->fatal.err = *err;
    atomic_store(&store->fatal.is_posted, true);
    core_post(store->runtime->cores[0], &store->fatal.msg, report_fatal);
}

/* ---- the node ---- */

uint32_t store_node_id(const struct store *store)
{
    return store->node;
}

uint32_t store_boot_epoch(const struct store *store)
{
    return store->boot_epoch;
}

const uint8_t *store_cluster_id(const struct store *store)
{
    return store->cluster_id;
}

struct env *store_env(const struct store *store)
{
    return store->env;
}

struct hlc *store_hlc(struct store *store)
{
    return &store->hlc;
}

uint64_t store_max_clock_offset_us(const struct store *store)
{
    return store->config.max_clock_offset_us;
}

struct lsm_node *store_lsm_node(const struct store *store)
{
    return store->lsm;
}

bool store_is_disk_full(const struct store *store)
{
    return store_disk_is_full(store);
}

uint32_t store_data_group_count(const struct store *store)
{
    return atomic_load(&store->membership.open_group_count);
}

hlc_time store_read_limit_now(struct store *store)
{
    hlc_time last = hlc_last(&store->hlc), wall = hlc_make(hlc_wall_us(&store->hlc), 0);
    return (last > wall ? last : wall) + hlc_make(store->config.max_clock_offset_us, 0);
}

/* ---- routes ---- */

struct store_route_entry *store_find(const struct store *store, uint32_t group_id)
{
    /* In a new cluster, group IDs are consecutive from 1 and index the array directly. Otherwise
     * use a binary search. */
    if (group_id >= 1 && group_id <= store->n_routes &&
        store->routes[group_id - 1].config.group_id == group_id)
        return &store->routes[group_id - 1];
    uint32_t lo = 0, hi = store->n_routes;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (store->routes[mid].config.group_id < group_id)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < store->n_routes && store->routes[lo].config.group_id == group_id
               ? &store->routes[lo]
               : NULL;
}

uint8_t store_route_list(const struct store_route_entry *entry, struct node_set set,
                         uint32_t *nodes)
{
    uint8_t n = 0;
    for (uint32_t node = entry->config.nodes[0] - 1; !node_set_is_empty(set);
         node_set_remove(&set, node))
        nodes[n++] = node = node_set_next_round(set, node);
    return n;
}

/* Returns whether this node has a usable replica of the group. What remains of a replica that has
 * moved to another node is stale and does not count. */
static bool is_here(const struct store *store, const struct store_route_entry *entry)
{
    return store_route_has(entry, store->node) || atomic_load(&entry->leads);
}

bool store_is_fenced(const struct store *store, uint32_t group_id, uint32_t node)
{
    if (!store_has_recovered_group(store))
        return false;
    const struct store_route_entry *route = store_find(store, group_id);
    return route && atomic_load(&route->term_min) &&
           node_set_has(node_set_load(&store->membership.unaware), node) &&
           !node_set_has(node_set_load(&route->holders), node);
}

bool store_has_recovered_group(const struct store *store)
{
    return atomic_load(&store->membership.has_recovered_group);
}

bool store_route(const struct store *store, uint32_t group_id, struct store_route *route)
{
    struct store_route_entry *entry = store_find(store, group_id);
    if (!entry)
        return false;
    route->n_replicas = store_route_list(entry, node_set_load(&entry->holders), route->nodes);
    route->leader_node = atomic_load_explicit(&entry->leader_hint, memory_order_relaxed);
    if (store_is_fenced(store, group_id, route->leader_node))
        route->leader_node = 0;
    return true;
}

void store_leader_hint(struct store *store, uint32_t group_id, uint32_t node)
{
    struct store_route_entry *entry = store_find(store, group_id);
    /* Every response from a leader calls this function and all cores read `leader_hint`, so write
     * it only if it changes, to avoid cache line contention. */
    if (entry && node <= store->n_nodes &&
        atomic_load_explicit(&entry->leader_hint, memory_order_relaxed) != node)
        atomic_store_explicit(&entry->leader_hint, node, memory_order_relaxed);
}

void store_count_request(struct store *store, uint32_t group_id)
{
    struct store_route_entry *entry = store_find(store, group_id);
    if (entry)
        atomic_fetch_add_explicit(&entry->requests_sent, 1, memory_order_relaxed);
}

uint64_t store_take_request_count(struct store *store, uint32_t group_id)
{
    struct store_route_entry *entry = store_find(store, group_id);
    return entry ? atomic_exchange_explicit(&entry->requests_sent, 0, memory_order_relaxed) : 0;
}

uint32_t store_group_count(const struct store *store)
{
    return store->n_routes;
}

struct node_set store_group_holders(const struct store *store, uint32_t group_id)
{
    return node_set_load(&store_find(store, group_id)->holders);
}

struct core *store_group_core(const struct store *store, uint32_t group_id)
{
    struct store_route_entry *entry = store_find(store, group_id);
    return entry ? store->runtime->cores[entry->core] : NULL;
}

struct group *store_group(const struct store *store, uint32_t group_id)
{
    struct store_route_entry *entry = store_find(store, group_id);
    return entry && is_here(store, entry) ? entry->group : NULL;
}

/* ---- cluster membership ---- */

bool store_leads_roster(const struct store *store)
{
    return atomic_load(&store_find(store, PLACE_SYSTEM_GROUP)->leads);
}

uint32_t store_roster_version(const struct store *store)
{
    return atomic_load(&store->membership.version);
}

uint32_t store_level(const struct store *store)
{
    return atomic_load(&store->level);
}

struct node_set store_nodes(const struct store *store)
{
    return node_set_load(&store->membership.known);
}

struct node_set store_nodes_serving(const struct store *store)
{
    return node_set_load(&store->membership.serving);
}

struct node_set store_nodes_counted(const struct store *store)
{
    return node_set_load(&store->membership.counted);
}

struct node_set store_nodes_leaving(const struct store *store)
{
    return node_set_load(&store->membership.leaving);
}

uint32_t store_groups_moving(const struct store *store, uint32_t *held)
{
    struct route_summary summary = route_summary_get(store);
    *held = summary.held_count;
    return summary.moving_count;
}
