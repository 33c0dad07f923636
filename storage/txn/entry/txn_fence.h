/* txn_fence.h: the replicated record of which locks each gateway may still claim (failover.md, G4).
 *
 * Locks are named by the term and the incarnation under which they were first granted, and these
 * names increase. A gateway's fence is the lowest name that a new leader restores for it. A node
 * without a fence is not asked, and none of its locks is restored.
 *
 *     state store   'N', node (u64, big-endian): term (u64) incarnation (u64)
 *     TXN_FENCE     one item for each node, with the node as `storage` and the value as `data`.
 *                   An item without data removes the fence.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_FENCE_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_FENCE_H

#include "storage/tablet/group.h"
#include "storage/tablet/node_set.h"
#include "storage/txn/entry/txn_command.h"

struct lock_name {
    uint64_t epoch, incarnation;
};

/* Encodes an entry that sets the fences of `nodes`, or removes them for nodes outside `members`. */
void txn_fence_encode(struct node_set nodes, struct node_set members, struct lock_name fence,
                      struct buf *entry);
void txn_fence_apply(struct group_apply *apply, const struct txn_command *command);
/* Returns the nodes that have a fence. */
struct node_set txn_fence_nodes(const struct group *group);
/* Returns whether the gateway has a fence that is not above `name`. */
bool txn_fence_admits(const struct group *group, uint32_t gateway, struct lock_name name);

#endif
