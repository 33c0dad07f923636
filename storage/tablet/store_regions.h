/* store_regions.h: what this node's membership record says about regions and tablespaces. The
 * functions may be called on any core, and only the last one waits. A tablespace is identified by
 * the OID that its creator chose, or by TABLESPACE_DEFAULT. */
#ifndef CAIRN_STORAGE_TABLET_STORE_REGIONS_H
#define CAIRN_STORAGE_TABLET_STORE_REGIONS_H

#include "storage/tablet/node_set.h"
#include "storage/tablet/place_policy.h"

struct store;
struct store_identity;
struct task;

/* Returns whether any node has a region. */
bool store_has_regions(const struct store *store);
/* Returns the nodes in the region of `node`, including itself. It is empty if `node` has none. */
struct node_set store_region_nodes(const struct store *store, uint32_t node);
/* Returns the nodes of the one region to which a policy confines the group, or an empty set. */
struct node_set store_group_home_region(const struct store *store, uint32_t group_id);
/* Returns whether this node has learned that the group's voters are its assigned replicas. Only a
 * cluster with regions keeps track of that. */
bool store_group_is_in_place(const struct store *store, uint32_t group_id);

/* Returns the tablespace of a group, or TABLESPACE_DROPPED. */
uint32_t store_group_tablespace(const struct store *store, uint32_t group_id);
/* Returns how many data groups of the tablespace accept tablets, which is 0 if it does not exist.
 * Unless `groups` is NULL, it receives their IDs in ascending order, and must have room for
 * PLACE_DATA_GROUPS_MAX of them. While the tablespace exists, the list only grows at its end. */
uint32_t store_tablespace_groups(const struct store *store, uint32_t tablespace, uint32_t *groups);

/* Returns the nodes that are assigned a read-only replica of the group, which is a Raft learner.
 * None of them is in store_group_holders or store_route. store_group returns such a replica. It
 * may still be empty or far behind. */
struct node_set store_group_readers(const struct store *store, uint32_t group_id);

/* Copies the whole record from core 0. */
void store_copy_identity(struct task *task, const struct store *store, struct store_identity *out);

#endif
