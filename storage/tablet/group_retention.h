/* group_retention.h: decides how much of the Raft log before the checkpoint a replica keeps.
 *
 * The leader keeps the entries that a lagging or absent replica lacks, until they are as large as
 * the group and a Raft snapshot is cheaper. A follower that is refilled gets all entries after its
 * snapshot, for as long as it advances. A replica that still waits for a snapshot needs none. A
 * follower may be the next leader, so it asks the leader and keeps the same entries.
 *
 * A node gives the entries up when its WAL takes too much of the free disk space or of the memory.
 * A leader begins with those for absent replicas, and acts before its disk is full.
 *
 * No safety property depends on this module. A wrong decision costs disk space or a snapshot.
 *
 *     request  0 u8 version = 1 | 1 u32 group      (STORE_METHOD_FLOOR)
 *     answer   0 u64 the index up to which no replica needs the log, or 0 from a follower
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_RETENTION_H
#define CAIRN_STORAGE_TABLET_GROUP_RETENTION_H

#include "base/rpc/rpc.h"
#include "raft/raft.h"
#include "storage/tablet/group.h"

/* The leader waits this long for a refilled follower that does not advance, as in a restart. */
#define GROUP_REFILL_PATIENCE_US UINT64_C(300000000)

/* Keeps the entries after `index` for the receiver of a snapshot. The caller must be the leader. */
void group_retention_begin_snapshot(struct group *group, raft_replica_id to, raft_index index);
/* Records that the transfer has ended. The entries stay only while the follower advances. */
void group_retention_end_snapshot(struct group *group, raft_replica_id to);
/* Keeps no entries for a follower whose snapshot has to wait. */
void group_retention_postpone_snapshot(struct group *group, raft_replica_id to);

/* Answers a follower's request. `ctx` is the struct store_port. */
MUST_CHECK int group_retention_on_request(struct task *task, void *ctx, const struct rpc_in *in,
                                          struct rpc_out *out, struct err *err);
/* Returns the index, at most `checkpoint`, up to which this replica should truncate its log. */
raft_index group_retention_limit(struct task *task, struct group *group, raft_index checkpoint);
/* Tells a Raft instance that has just started at the checkpoint about the earlier entries in the
 * WAL. It stops at an entry that cannot be read. */
void group_retention_recover(struct task *task, struct group *group);

#endif
