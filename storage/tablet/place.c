/* place.c: see place.h. */
#include "storage/tablet/place.h"

#include <assert.h>
#include <string.h>

#include "base/cluster_version.h"
#include "base/hash.h"
#include "storage/tablet/store.h"

static_assert(PLACE_SYSTEM_GROUP + PLACE_DATA_GROUPS_MAX < 1 << 14,
              "txn_segment_storage has 14 bits for the ID of a group");

void place_groups(uint32_t n_nodes, uint32_t n_data_groups, struct store_group_config *groups)
{
    assert(n_nodes >= 1);
    uint32_t n_replicas = n_nodes < PLACE_REPLICAS ? n_nodes : PLACE_REPLICAS;
    memset(groups, 0, (1 + n_data_groups) * sizeof *groups);
    for (uint32_t g = 0; g < 1 + n_data_groups; g++) {
        groups[g].group_id = PLACE_SYSTEM_GROUP + g;
        groups[g].n_replicas = (uint8_t)n_replicas;
        for (uint32_t r = 0; r < n_replicas; r++)
            groups[g].nodes[r] = 1 + (g + r) % n_nodes;
    }
}

struct node_set place_nodes_of(const struct store_group_config *group)
{
    struct node_set nodes = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < group->n_replicas; i++)
        node_set_add(&nodes, group->nodes[i]);
    return nodes;
}

uint32_t place_shard(uint64_t home_storage, uint32_t shard, uint32_t n_data_groups)
{
    if (home_storage < PLACE_SYSTEM_STORAGES || n_data_groups == 0)
        return PLACE_SYSTEM_GROUP;
    return PLACE_DATA_GROUP_FIRST + shard % n_data_groups;
}

/* Beyond the groups of a new cluster, consecutive groups get different cores, because a table's
 * tablets are in consecutive groups. Each pass over the cores starts one further on, so that every
 * third group, as a node may lead them, is spread as well. */
uint32_t place_core(uint32_t group_id, uint32_t n_cores)
{
    if (group_id <= PLACE_SYSTEM_GROUP + PLACE_DATA_GROUPS_DEFAULT)
        return (uint32_t)(hash_u64(group_id, 0) % n_cores);
    return (group_id + group_id / n_cores) % n_cores;
}
