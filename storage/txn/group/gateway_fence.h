/* gateway_fence.h: a leader's use of the fences of txn_fence.h (failover.md, G4).
 *
 * Unless a gateway releases a lock itself or is told of its loss, the lock ends only after a fence
 * above it has been applied. A lock that is not below its gateway's fence has therefore never been
 * granted to another transaction.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_GATEWAY_FENCE_H
#define CAIRN_STORAGE_TXN_GROUP_GATEWAY_FENCE_H

#include "storage/txn/entry/txn_fence.h"
#include "storage/txn/group/txn_group.h"

/* Returns the name by which the transaction's gateway knows its locks. */
struct lock_name gateway_lock_name(const struct txn_group *g, const struct lock_txn *txn);
/* Returns whether no leader has taken the locks with this name away from the gateway. */
bool gateway_fence_admits(const struct txn_group *g, uint32_t gateway, struct lock_name name);
/* Returns the members of the cluster that are to get their first fence. */
struct node_set gateway_fence_missing(const struct txn_group *g);
/* Raises the fences of `nodes` above all locks so far, and waits for the log entry. Returns whether
 * it was applied during this leadership. */
bool gateway_fence_raise(struct task *task, struct txn_group *g, struct node_set nodes);
/* Fences the transaction's gateway if necessary, and returns whether its locks may be dropped. */
bool gateway_fence_exclude(struct task *task, struct txn_group *g, const struct kv_txn_id *id);

#endif
