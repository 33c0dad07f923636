/* cluster_members.h: a simulated operator that changes the cluster membership, and checks of the
 * result. */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_MEMBERS_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_MEMBERS_H

#include "storage/tablet/store.h"

struct cluster_config;

/* Returns the zone of the machine with this index, or NULL. Half of the runs with membership
 * changes have zones, and in some of them one zone has most of the machines. */
const char *members_zone(const struct cluster_config *config, uint32_t machine);
/* A fiber that drains, decommissions, replaces and recommissions random nodes at random times, and
 * changes the replication factor. The cluster must refuse unsafe commands.
 * `arg` is the struct cluster_work. */
void members_operate(struct task *task, void *arg);
/* A fiber for runs in which every request is delivered again later. It repeatedly drains and
 * recommissions a node, and checks that no duplicate undoes a later command. `arg` is the struct
 * cluster_work. */
void members_take_orders_back(struct task *task, void *arg);
/* Returns the number of nodes that this store knows if the membership is stable, and otherwise 0.
 * Stable means that all nodes are active, none is leaving, and every group has all its replicas and
 * is not moving. */
uint32_t members_settled(const struct store *store);
/* Returns true if this node has its fair share of data replicas and no tablets of groups that moved
 * away, and if there are enough groups and all accept tablets. */
bool members_have_share(const struct store *store);
/* Returns a group whose replica has deleted its log and may still vote (resharding.md, P4), or 0.
 * Between calls, *filled_groups has a bit for each group that has had data in this store. */
uint32_t members_find_empty_voter(const struct store *store, uint64_t *filled_groups);
/* Returns the region of the machine with this index, in a run with policies. */
const char *members_region(uint32_t machine);
/* Returns whether the tablespace's policy is met, its leaders are in their first region, and the
 * store has the tablets of exactly the groups of which it should have a replica. */
bool members_follow_policy(const struct store *store);

#endif
