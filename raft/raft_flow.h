/* raft_flow.h: replication over links that are slow (docs/internals/slow-links.md).
 *
 * - The leader limits the bytes in transit to each follower to a window, which shrinks when appends
 *   queue up. The other groups on the same connection therefore wait only briefly.
 * - If a heartbeat is not answered in time, the leader also sends a renewal. That is an empty
 *   append with RAFT_FLAG_RENEWAL, which the driver sends past all entries, as it does the answer.
 * - Renewals would keep a leader whose entries never arrive, so such a leader resigns.
 *
 * Safety depends on none of this, because Raft allows messages to be delayed and reordered.
 */
#ifndef CAIRN_RAFT_RAFT_FLOW_H
#define CAIRN_RAFT_RAFT_FLOW_H

#include "raft/raft.h"

/* Returns whether the message, which has not been stepped yet, confirms further entries. */
bool raft_flow_is_receipt(const struct raft *r, const struct raft_message *msg);
/* Returns the largest window that a quorum has, or UINT64_MAX if no window applies. */
uint64_t raft_flow_quorum_window_bytes(const struct raft *r);

#endif
