/* group_retention.h: decides how much of the Raft log before the checkpoint a replica keeps.
 *
 * The leader keeps the entries that a lagging or absent replica lacks, until they are as large as
 * the group and a Raft snapshot is cheaper. It keeps all entries after a snapshot that is being
 * sent. A follower may be the next leader, so it asks the leader and keeps the same entries. A node
 * gives the entries up when its WAL takes too much of the free disk space or of the memory.
 *
 * No safety property depends on this module. A wrong decision costs disk space or a snapshot.
 *
 *     request  0 u8 version = 1 | 1 u32 group      (STORE_METHOD_FLOOR, from cluster version 13 on)
 *     answer   0 u64 the index up to which no replica needs the log, or 0 from a follower
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_RETENTION_H
#define CAIRN_STORAGE_TABLET_GROUP_RETENTION_H

#include "base/rpc/rpc.h"
#include "storage/tablet/group.h"

/* Answers a follower's request. `ctx` is the struct store_port. */
MUST_CHECK int group_retention_on_request(struct task *task, void *ctx, const struct rpc_in *in,
                                          struct rpc_out *out, struct err *err);
/* Returns the index, at most `checkpoint`, up to which this replica should truncate its log. */
raft_index group_retention_limit(struct task *task, struct group *group, raft_index checkpoint);
/* Tells a Raft instance that has just started at the checkpoint about the earlier entries in the
 * WAL. It stops at an entry that cannot be read. */
void group_retention_recover(struct task *task, struct group *group);

#endif
