/* store_generation.h: tells the holders of a reused node number apart in Raft (membership.md, M10).
 *
 * A replica ID consists of the node's number and its generation, so Raft never takes a new holder
 * of a number for the former one. In generation 0, the replica ID equals the number.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_GENERATION_H
#define CAIRN_STORAGE_TABLET_STORE_GENERATION_H

#include "raft/raft_conf.h"
#include "storage/tablet/node_set.h"

struct group;
struct store;

/* Takes over the generations of the store's identity, and forgets what the former holders of reused
 * numbers have promised. Core 0 calls it before a record is used in any other way. */
void store_generations_publish(struct store *store);

/* Any core may call the following functions. */
uint32_t store_generation(const struct store *store, uint32_t node);
/* Returns whether the cluster has ever had a node number above NODE_MASK_MAX. */
bool store_has_high_numbers(const struct store *store);

/* Returns the replica ID of the current holder of a number, or 0 for node 0. */
raft_replica_id store_replica_id(const struct store *store, uint32_t node);
uint32_t store_replica_node(raft_replica_id replica);

/* Like group_conf_nodes, but leaves out the former holders of reused numbers. */
struct node_set group_conf_current_nodes(const struct store *store, const struct raft_conf *conf,
                                         uint8_t roles);
/* Returns whether the configuration names a former holder of a number. */
bool group_conf_is_outdated(const struct store *store, const struct raft_conf *conf);
/* Builds the configuration that belongs to an empty log of the group (resharding.md, P1). */
void group_conf_initial(const struct group *group, struct raft_conf *conf);

#endif
