/* store_regions.c: publishes the regions and tablespaces of the membership record to all cores. */
#include "storage/tablet/store_regions.h"

#include "storage/tablet/store_int.h"
#include "storage/tablet/zone_map.h"

void store_regions_publish(struct store *store)
{
    const struct store_identity *id = &store->dir->identity;
    const struct tablespace_record *record = &id->roster.tablespaces;
    if (!tablespace_record_is_needed(id) && !store_has_regions(store))
        return;
    for (uint32_t node = 1; node <= id->n_nodes; node++)
        node_set_store(&store->peers[node].region, region_members(id, id->nodes[node - 1].region));
    atomic_store(&store->membership.has_regions, !node_set_is_empty(region_find_labeled(id)));

    uint32_t home_nodes[1 + TABLESPACES_MAX] = {0};
    for (uint32_t slot = 1; slot <= record->last_slot; slot++) {
        const struct place_policy *policy = &record->slots[slot].policy;
        if (policy->survive == SURVIVE_ZONE)
            home_nodes[slot] = node_set_next(region_members(id, policy->regions.names[0]), 0);
    }

    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= store->n_routes; group++) {
        struct store_route_entry *route = &store->routes[group - 1];
        atomic_store(&route->home_node, home_nodes[record->slot_of[group]]);
        atomic_store(&route->tablespace, record->slots[record->slot_of[group]].tablespace);
        /* A record that gives a reader a vote may still list it, until the next one. */
        node_set_store(&route->readers,
                       node_set_minus(record->readers[group], id->roster.holders[group - 1]));
    }
}

void store_regions_assign(struct store_route_entry *route, struct node_set holders)
{
    if (!node_set_equal(holders, node_set_load(&route->holders)))
        atomic_store(&route->is_in_place, false);
    node_set_store(&route->holders, holders);
}

/* One holder is enough, because a replica applies only committed configurations. */
static bool has_settled_holder(const struct store *store, const struct store_route_entry *route)
{
    struct node_set holders = node_set_load(&route->holders);
    if (node_set_has(holders, store->node))
        return node_set_equal(node_set_load(&route->settled), holders);

    for (uint32_t node = 0; (node = node_set_next(holders, node));) {
        struct store_report report = store_report_of(store, node);
        if (report.in_place && report.roster_version == store_roster_version(store))
            return true;
    }
    return false;
}

void store_regions_confirm_moves(struct store *store)
{
    if (!store_has_regions(store))
        return;

    for (uint32_t i = 0; i < store->published_group_count; i++) {
        struct store_route_entry *route = &store->routes[i];
        if (!atomic_load(&route->is_in_place) && has_settled_holder(store, route))
            atomic_store(&route->is_in_place, true);
    }
}

bool store_group_is_in_place(const struct store *store, uint32_t group_id)
{
    const struct store_route_entry *route = store_find(store, group_id);
    return route && atomic_load(&route->is_in_place);
}

bool store_has_regions(const struct store *store)
{
    return atomic_load(&store->membership.has_regions);
}

struct node_set store_region_nodes(const struct store *store, uint32_t node)
{
    return node_id_is_valid(node) ? node_set_load(&store->peers[node].region) : NODE_SET_EMPTY;
}

struct node_set store_group_home_region(const struct store *store, uint32_t group_id)
{
    const struct store_route_entry *route = store_find(store, group_id);
    return store_region_nodes(store, route ? atomic_load(&route->home_node) : 0);
}

uint32_t store_group_tablespace(const struct store *store, uint32_t group_id)
{
    const struct store_route_entry *route = store_find(store, group_id);
    return route ? atomic_load(&route->tablespace) : TABLESPACE_DROPPED;
}

uint32_t store_tablespace_groups(const struct store *store, uint32_t tablespace, uint32_t *groups)
{
    uint32_t end = PLACE_DATA_GROUP_FIRST + store_data_group_count(store);
    uint32_t count = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < end; group++) {
        if (store_group_tablespace(store, group) != tablespace)
            continue;
        if (groups)
            groups[count] = group;
        count++;
    }
    return count;
}

struct node_set store_group_readers(const struct store *store, uint32_t group_id)
{
    const struct store_route_entry *route = store_find(store, group_id);
    return route ? node_set_load(&route->readers) : NODE_SET_EMPTY;
}

struct identity_copy {
    const struct store *store;
    struct store_identity *out;
};

static void copy_identity(struct task *task, void *arg)
{
    const struct identity_copy *copy = arg;
    *copy->out = copy->store->dir->identity;
}

void store_copy_identity(struct task *task, const struct store *store, struct store_identity *out)
{
    struct identity_copy copy = {store, out};
    core_call(task, store->runtime->cores[0], TASK_TXN, copy_identity, &copy);
}
