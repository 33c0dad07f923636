/* place.h: which group holds what, and where the groups begin. Pure functions.
 *
 * Group 1 carries the catalog and other system data, groups 2 .. 1 + D the data (D stands in every
 * store's identity, and rises with the nodes). Each group begins with min(nodes, 3) replicas;
 * leaders-to-be (the first named) are spread.
 *
 * A storage's schema names the group of each shard (kv_reshard.h). Where it names none, shard i
 * lies in data group 2 + i mod D.
 *
 * Storages below PLACE_SYSTEM_STORAGES belong to the catalog: group 1.
 */
#ifndef CAIRN_STORAGE_TABLET_PLACE_H
#define CAIRN_STORAGE_TABLET_PLACE_H

#include <stddef.h>
#include <stdint.h>

#include "storage/tablet/node_set.h"

struct store_group_config;

enum {
    PLACE_SYSTEM_GROUP = 1,
    PLACE_DATA_GROUP_FIRST = 2,
    PLACE_DATA_GROUPS_DEFAULT = 3,
    /* Doubling ends at 3,072 groups, and the rest is room for other tablespaces. */
    PLACE_DATA_GROUPS_MAX = 3328,
    PLACE_REPLICAS = 3,
    PLACE_REPLICAS_MAX = 5,
    PLACE_SYSTEM_STORAGES = 16384, /* PostgreSQL's FirstNormalObjectId */
};

/* Fills groups[1 + n_data_groups]; nodes are 1..n_nodes. */
void place_groups(uint32_t n_nodes, uint32_t n_data_groups, struct store_group_config *groups);
struct node_set place_nodes_of(const struct store_group_config *group);
uint32_t place_shard(uint64_t home_storage, uint32_t shard, uint32_t n_data_groups);
/* Returns the core that runs a group on a node with `n_cores` serving cores. */
uint32_t place_core(uint32_t group_id, uint32_t n_cores);

#endif
