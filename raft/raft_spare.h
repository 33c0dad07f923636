/* raft_spare.h: tells the driver which appends no commit is likely to wait for.
 *
 * A follower is spare if its last acknowledgment came after the leader and the other followers
 * could already form a quorum for those entries. The driver may delay the appends to a spare
 * follower and deliver them together. To Raft that is only a slow network. A spare follower that
 * acknowledges an entry in time for the quorum is no longer spare.
 */
#ifndef CAIRN_RAFT_RAFT_SPARE_H
#define CAIRN_RAFT_RAFT_SPARE_H

#include "raft/raft.h"

/* Returns whether the message carries new entries from this leader to a spare follower. */
bool raft_spare_may_delay(const struct raft *r, const struct raft_message *message);

#endif
