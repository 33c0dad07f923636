/* zone_map.h: which nodes fail together, and whether a set of replicas survives that. The functions
 * do no I/O.
 *
 * A zone is a set of nodes that were started with the same --zone and --region. A node without a
 * zone counts as a zone of its own, so a cluster without zones meets every rule here.
 *
 * A Raft group survives the loss of a zone if the zone holds fewer than half of its replicas. The
 * *excess* of a group is the number of its replicas beyond that limit, summed over the zones.
 * Placement never raises the excess voluntarily, and lowers it whenever it can.
 */
#ifndef CAIRN_STORAGE_TABLET_ZONE_MAP_H
#define CAIRN_STORAGE_TABLET_ZONE_MAP_H

#include "storage/tablet/store_dir.h"

/* A zeroed map has no zones. */
struct zone_map {
    struct node_set others[NODE_SET_MAX + 1]; /* The other nodes of each node's zone, by node ID. */
};

/* Returns whether `name` has 1 to 63 characters, which are letters, digits, ".", "_" or "-". */
bool zone_name_is_valid(const char *name);
/* Returns the nodes whose zone has this name, in any region. It is empty for the empty name. */
struct node_set zone_members(const struct store_identity *id, const char *name);
void zone_map_init(struct zone_map *map, const struct store_identity *id);
/* Returns the nodes that belong to the region. It is empty for the empty name. */
struct node_set region_members(const struct store_identity *id, const char *name);
/* Returns the nodes that have a region. */
struct node_set region_find_labeled(const struct store_identity *id);
/* Returns whether the nodes name at least two regions. */
bool region_has_several(const struct store_identity *id);
/* Returns the region with which the node fails, or the empty name. Nodes get their regions one at a
 * time, so a node without one is presumed to be in that of its zone's other nodes. */
const char *region_of(const struct store_identity *id, uint32_t node);
/* Builds a map whose zones are the regions, so that the functions below apply to regions. A zone
 * outside all regions counts as one. */
void region_map_init(struct zone_map *map, const struct store_identity *id);

/* Returns the excess of `nodes` as all or part of a group that has `replicas` replicas. */
uint32_t zone_excess(const struct zone_map *map, struct node_set nodes, uint32_t replicas);
/* Returns whether `replicas` of the nodes can be chosen that have no excess. */
bool zone_can_spread(const struct zone_map *map, struct node_set nodes, uint32_t replicas);
/* Returns whether the excess of `holders` does not rise if `to` takes the place of `from`. */
bool zone_allows_move(const struct zone_map *map, struct node_set holders, uint32_t from,
                      uint32_t to);
/* Returns the nodes of `candidates` whose addition to `holders` leaves the least excess. */
struct node_set zone_best_additions(const struct zone_map *map, struct node_set holders,
                                    struct node_set candidates, uint32_t replicas);

/* Returns the nodes that should vote for the leases of nodes (membership.md). They are the nodes
 * that hold replicas. If one zone has half of these, but not of the system group's replicas, only
 * the nodes of the system group vote, so that the zone's loss leaves a majority. The same holds if
 * more than STORE_VOTERS_MAX nodes have replicas, because every node pings every voter, and
 * if the system group survives the loss of any region. */
struct node_set zone_wanted_voters(const struct store_identity *id);

#endif
