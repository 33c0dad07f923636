/* raft_change.h: tells a leader whether a replica could take over from it now. */
#ifndef CAIRN_RAFT_RAFT_CHANGE_H
#define CAIRN_RAFT_RAFT_CHANGE_H

#include "raft/raft.h"

/* Returns whether the replica has the leader's whole log, or is fit as raft_change_next demands. */
bool raft_change_is_fit(const struct raft *r, raft_replica_id id, uint64_t now_us);

#endif
