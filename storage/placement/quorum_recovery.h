/* quorum_recovery.h: lets one node continue with its local data after the cluster has permanently
 * lost its quorum.
 *
 * The node becomes the only member of a new cluster. A single write of its identity file gives it a
 * new cluster ID, so that messages from the other nodes are never accepted again, and a membership
 * record in which those nodes are removed. At the next startup, each Raft group treats its whole
 * local log as committed (storage/tablet/group_checkpoint.c).
 *
 * The logs of different groups may end at different points in time. The operator is warned about
 * this, but it is not repaired.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_QUORUM_RECOVERY_H
#define CAIRN_STORAGE_PLACEMENT_QUORUM_RECOVERY_H

#include "storage/placement/placement.h"

struct survivor {
    struct store *store;
    struct store_dir *dir;     /* The directory of `store`. */
    struct node_set answering; /* The other nodes of the cluster that are still reachable. */
    /* The argument of --recover: "plan" for a dry run, or the cluster ID to confirm. */
    const char *word;
};

/* Plans or performs the recovery, and appends to `report` what is lost and what the operator should
 * do next. The store must be closed afterwards. Must be called on core 0.
 *
 * Fails with object_not_in_prerequisite_state (55000) if another node is reachable or this node
 * lacks a complete replica of some group. Fails with invalid_parameter_value (22023) if `word` is
 * neither "plan" nor the cluster ID.
 */
int quorum_recovery_run(struct task *task, const struct survivor *survivor, struct buf *report,
                        struct err *err) MUST_CHECK;

#endif
