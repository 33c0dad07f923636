/* group_flow.h: a replica's back pressure on its leader and on writers, and the measurements that
 * raft/raft_flow.h needs (docs/internals/slow-links.md). */
#ifndef CAIRN_STORAGE_TABLET_GROUP_FLOW_H
#define CAIRN_STORAGE_TABLET_GROUP_FLOW_H

#include "storage/tablet/group_int.h"

/* Adds the state of the links to an event whose time is set. */
void group_flow_prepare(struct group *group, struct raft_event *event);
/* Lowers an outgoing acknowledgment while the replica has a backlog. The leader sends only
 * GROUP_INFLIGHT_BYTES beyond what is acknowledged, which bounds the follower's memory. */
void group_flow_limit_ack(struct group *group, struct raft_message *ack);
/* Returns whether a large command must wait, so that small ones do not queue behind many. */
bool group_flow_is_congested(const struct group *group);

#endif
