/* group_follower.h: what a replica needs in order to serve reads without being the leader. All
 * functions must be called on the group's core. */
#ifndef CAIRN_STORAGE_TABLET_GROUP_FOLLOWER_H
#define CAIRN_STORAGE_TABLET_GROUP_FOLLOWER_H

#include "storage/tablet/group.h"

/* Returns whether the tablets contain the effects of all entries up to `index`. They may also
 * contain later ones. The result is false while a Raft snapshot replaces the tablets. */
bool group_has_applied(const struct group *group, raft_index index);
/* Waits until group_has_applied is true, and returns false if the monotonic clock reaches
 * `until_ns` first or the task is canceled. */
bool group_wait_applied(struct task *task, struct group *group, raft_index index,
                        uint64_t until_ns);
/* Makes the leader send its commit index to the followers without waiting for the next heartbeat.
 * Calls that arrive during one round of messages share the next round. */
void group_announce_commit(struct group *group);
/* Postpones the quiescence of the group, as a request does. */
void group_keep_awake(struct group *group);

#endif
