/* txn_follower_check.h: decides whether a replica, leader or not, can serve a read from its closed
 * timestamps (transactions.md, F2 and F3). The functions must be called on the group's core, and do
 * not wait. If they return false, only the leader can tell the result of the read. */
#ifndef CAIRN_STORAGE_TXN_TXN_FOLLOWER_CHECK_H
#define CAIRN_STORAGE_TXN_TXN_FOLLOWER_CHECK_H

#include "storage/txn/group/txn_group.h"

/* Returns whether the shard's tablet has exactly the committed rows of `schema` at `ts`. */
bool txn_follower_has_rows(struct txn_group *g, const struct kv_schema *schema, uint16_t shard,
                           hlc_time ts);
/* Also checks what the read needs beyond its timestamp. A version above the snapshot and at or
 * below *limit must restart the statement (R4). */
bool txn_follower_can_read(struct txn_group *g, const struct kv_read *read,
                           const struct kv_schema *schema, uint16_t shard, hlc_time *limit);

#endif
