/* zone_map.c: the rules for spreading replicas over zones. */
#include "storage/tablet/zone_map.h"

#include <string.h>

bool zone_name_is_valid(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return len > 0 && len < STORE_ZONE_MAX && !name[len];
}

struct node_set zone_members(const struct store_identity *id, const char *name)
{
    struct node_set members = NODE_SET_EMPTY;
    for (uint32_t i = 0; *name && i < id->n_nodes; i++)
        if (strcmp(id->nodes[i].zone, name) == 0)
            node_set_add(&members, i + 1);
    return node_set_intersect(members, store_identity_known(id));
}

struct node_set region_members(const struct store_identity *id, const char *name)
{
    struct node_set members = NODE_SET_EMPTY;
    for (uint32_t i = 0; *name && i < id->n_nodes; i++)
        if (strcmp(id->nodes[i].region, name) == 0)
            node_set_add(&members, i + 1);
    return node_set_intersect(members, store_identity_known(id));
}

struct node_set region_find_labeled(const struct store_identity *id)
{
    struct node_set labeled = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < id->n_nodes; i++)
        if (*id->nodes[i].region)
            node_set_add(&labeled, i + 1);
    return node_set_intersect(labeled, store_identity_known(id));
}

/* Returns the region of the labeled ones of `nodes`, or NULL if they are in several. */
static const char *find_common_region(const struct store_identity *id, struct node_set nodes)
{
    nodes = node_set_intersect(nodes, region_find_labeled(id));
    if (node_set_is_empty(nodes))
        return "";
    const char *region = id->nodes[node_set_next(nodes, 0) - 1].region;
    return node_set_is_subset(nodes, region_members(id, region)) ? region : NULL;
}

bool region_has_several(const struct store_identity *id)
{
    return !find_common_region(id, store_identity_known(id));
}

const char *region_of(const struct store_identity *id, uint32_t node)
{
    const struct store_node *n = &id->nodes[node - 1];
    const char *region = *n->region ? n->region : find_common_region(id, zone_members(id, n->zone));
    return region ? region : "";
}

static void init_map(struct zone_map *map, const struct store_identity *id, bool joins_regions)
{
    const char *regions[NODE_SET_MAX + 1];
    *map = (struct zone_map){0};
    for (uint32_t node = 1; node <= id->n_nodes; node++)
        regions[node] = region_of(id, node);
    for (uint32_t node = 1; node <= id->n_nodes; node++) {
        struct node_set candidates = joins_regions && *regions[node]
                                         ? store_identity_known(id)
                                         : zone_members(id, id->nodes[node - 1].zone);
        for (uint32_t other = 0; (other = node_set_next(candidates, other));)
            if (other != node && strcmp(regions[other], regions[node]) == 0)
                node_set_add(&map->others[node], other);
    }
}

void zone_map_init(struct zone_map *map, const struct store_identity *id)
{
    init_map(map, id, false);
}

void region_map_init(struct zone_map *map, const struct store_identity *id)
{
    init_map(map, id, true);
}

/* Returns how many of a group's replicas one zone may hold. */
static uint32_t zone_limit(uint32_t replicas)
{
    return replicas > 2 ? (replicas - 1) / 2 : 1;
}

uint32_t zone_excess(const struct zone_map *map, struct node_set nodes, uint32_t replicas)
{
    uint32_t limit = zone_limit(replicas);
    uint32_t excess = 0;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        uint32_t in_zone = 1 + node_set_count(node_set_intersect(nodes, map->others[node]));
        excess += in_zone > limit ? in_zone - limit : 0;
        nodes = node_set_minus(nodes, map->others[node]);
    }
    return excess;
}

bool zone_can_spread(const struct zone_map *map, struct node_set nodes, uint32_t replicas)
{
    return node_set_count(nodes) - zone_excess(map, nodes, replicas) >= replicas;
}

bool zone_allows_move(const struct zone_map *map, struct node_set holders, uint32_t from,
                      uint32_t to)
{
    if (!node_set_overlaps(holders, map->others[to]) || node_set_has(map->others[to], from))
        return true;
    uint32_t limit = zone_limit(node_set_count(holders));
    return node_set_count(node_set_intersect(holders, map->others[to])) < limit ||
           node_set_count(node_set_intersect(holders, map->others[from])) >= limit;
}

struct node_set zone_best_additions(const struct zone_map *map, struct node_set holders,
                                    struct node_set candidates, uint32_t replicas)
{
    uint32_t before = zone_excess(map, holders, replicas);
    struct node_set harmless = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(candidates, node));)
        if (zone_excess(map, node_set_with(holders, node), replicas) == before)
            node_set_add(&harmless, node);
    return node_set_is_empty(harmless) ? candidates : harmless;
}

struct node_set zone_wanted_voters(const struct store_identity *id)
{
    struct zone_map map;
    struct node_set holding = store_identity_holding(id);
    struct node_set system = id->roster.holders[0];
    if (node_set_count(holding) > STORE_VOTERS_MAX && node_set_count(system) >= PLACE_REPLICAS)
        return system;
    if (node_set_count(system) >= PLACE_REPLICAS &&
        node_set_is_subset(system, region_find_labeled(id))) {
        region_map_init(&map, id);
        if (!zone_excess(&map, system, node_set_count(system)))
            return system;
    }
    zone_map_init(&map, id);
    bool is_lopsided = zone_excess(&map, holding, node_set_count(holding)) > 0;
    bool is_spread = node_set_count(system) >= PLACE_REPLICAS &&
                     zone_excess(&map, system, node_set_count(system)) == 0;
    return is_lopsided && is_spread ? system : holding;
}
