/* kv_availability.h: tells whether a Raft group can serve requests, so that work which has a choice
 * of groups can avoid a lost one. The answers are hints, and no guarantee depends on them. */
#ifndef CAIRN_STORAGE_KV_AVAILABILITY_H
#define CAIRN_STORAGE_KV_AVAILABILITY_H

#include "storage/kv.h"

/* Returns whether a majority of the nodes that hold the group's replicas are alive. */
bool kv_group_has_quorum(struct kv *kv, uint32_t group);
/* Returns whether the group has a quorum and this node knows of a leader that is alive. */
bool kv_group_has_leader(struct kv *kv, uint32_t group);
/* Returns whether the group has a leader. If it has a quorum but no known leader, this function
 * looks for one, for long enough to outlast an election. */
bool kv_group_is_available(struct task *task, struct kv *kv, uint32_t group);
/* Returns whether the group has neither a quorum nor a live leader. A node that is cut off itself
 * cannot tell, and gets false. */
bool kv_group_is_lost(struct kv *kv, uint32_t group);
/* Fails with system_error (58000), because the group has no leader. */
int kv_fail_lost_group(uint32_t group, struct err *err);
/* Adds the hint about a lost group to an error that is already set, and returns its code. */
int kv_hint_lost_group(uint32_t group, struct err *err);

#endif
