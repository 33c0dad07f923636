/* zone_map.c: the rules for spreading replicas over zones. */
#include "storage/tablet/zone_map.h"

#include <string.h>

bool zone_name_is_valid(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return len > 0 && len < STORE_ZONE_MAX && !name[len];
}

node_set zone_members(const struct store_identity *id, const char *name)
{
    node_set members = 0;
    for (uint32_t i = 0; *name && i < id->n_nodes; i++)
        if (strcmp(id->nodes[i].zone, name) == 0)
            members |= node_set_of(i + 1);
    return members & store_identity_known(id);
}

void zone_map_init(struct zone_map *map, const struct store_identity *id)
{
    *map = (struct zone_map){0};
    for (uint32_t node = 1; node <= id->n_nodes; node++)
        map->others[node] = zone_members(id, id->nodes[node - 1].zone) & ~node_set_of(node);
}

uint32_t zone_excess(const struct zone_map *map, node_set nodes, uint32_t replicas)
{
    uint32_t limit = replicas > 2 ? (replicas - 1) / 2 : 1;
    uint32_t excess = 0;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        uint32_t in_zone = 1 + node_set_count(nodes & map->others[node]);
        excess += in_zone > limit ? in_zone - limit : 0;
        nodes &= ~map->others[node];
    }
    return excess;
}

bool zone_can_spread(const struct zone_map *map, node_set nodes, uint32_t replicas)
{
    return node_set_count(nodes) - zone_excess(map, nodes, replicas) >= replicas;
}

node_set zone_best_additions(const struct zone_map *map, node_set holders, node_set candidates,
                             uint32_t replicas)
{
    uint32_t before = zone_excess(map, holders, replicas);
    node_set harmless = 0;
    for (uint32_t node = 0; (node = node_set_next(candidates, node));)
        if (zone_excess(map, holders | node_set_of(node), replicas) == before)
            harmless |= node_set_of(node);
    return harmless ? harmless : candidates;
}

node_set zone_wanted_voters(const struct store_identity *id)
{
    struct zone_map map;
    node_set holding = store_identity_holding(id);
    node_set system = id->roster.holders[0];
    zone_map_init(&map, id);
    bool is_lopsided = zone_excess(&map, holding, node_set_count(holding)) > 0;
    bool is_spread = node_set_count(system) >= PLACE_REPLICAS &&
                     zone_excess(&map, system, node_set_count(system)) == 0;
    return is_lopsided && is_spread ? system : holding;
}
