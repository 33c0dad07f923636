/* group_share.h: what the other cores of a node may know of a Raft group that the node leads
 * (transactions.md, R25 and R26). These functions can be called on any core. */
#ifndef CAIRN_STORAGE_TABLET_GROUP_SHARE_H
#define CAIRN_STORAGE_TABLET_GROUP_SHARE_H

#include "storage/kv.h"
#include "storage/tablet/group.h"

/* Returns the leader's term if it has a lease and a read limit at or above `read_ts`, and otherwise
 * 0. The node's clock must have reached `read_ts`. */
raft_term group_shared_lease(const struct group *group, hlc_time read_ts);
/* Returns a reference to a current snapshot of the tablet for the read, or NULL if the calling
 * core has none. The read of another node counts toward the tablet's load. */
struct lsm_snapshot *group_take_shared(const struct group *group, const struct kv_schema *schema,
                                       uint16_t shard, const struct kv_read *read);
/* Asks the group's core to share the tablet with the calling one, and waits for that. Nothing
 * happens if the tablet does not exist. */
void group_request_share(struct task *task, struct group *group, uint64_t storage, uint16_t shard);

/* Sets is_leading[i] for each core i that leads a data group with tablets, and returns the number
 * of such cores. The array must be zeroed. */
uint32_t store_find_leading_cores(const struct store *store, bool *is_leading);

#endif
