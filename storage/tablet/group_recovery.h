/* group_recovery.h: a store's part in the recovery of a Raft group that has lost its majority
 * (membership.md, M14 to M18).
 *
 * The survivor applies its whole log and then continues as the only voter, at a term and a log
 * index that are above all earlier ones. To Raft, every other replica is then merely far behind, so
 * it can rejoin only through a snapshot.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_RECOVERY_H
#define CAIRN_STORAGE_TABLET_GROUP_RECOVERY_H

#include "storage/tablet/store.h"

/* What a replica reports when the placement controller looks for lost groups. */
struct replica_state {
    raft_term last_term;
    raft_index last_index; /* It is 0 if the replica has no data. */
    /* The time since it last heard from a leader or a follower, or UINT64_MAX if it has not since
     * the node started. */
    uint64_t contact_age_ms;
    bool is_quarantined;
    struct node_set voters, outgoing_voters;
    struct node_set members; /* Those of them whose number has not passed to another node. */
};

/* These three functions may be called on any core. */
void store_replica_state(struct task *task, struct store *store, uint32_t group_id,
                         struct replica_state *out);
/* Returns whether `node` might lead the group in an old epoch, so that it must get no requests. */
bool store_is_fenced(const struct store *store, uint32_t group_id, uint32_t node);
/* Returns whether any group of the cluster has been recovered. */
bool store_has_recovered_group(const struct store *store);
/* Returns the number of recoveries of all groups that this node knows of. */
uint64_t store_recovery_count(const struct store *store);

/* Makes the recovery epochs of the store's membership record take effect. Runs on core 0. */
void store_recovery_publish(struct store *store);
/* Returns the epoch that this node is to start as the group's survivor, or 0. Runs on core 0. */
uint32_t store_epoch_to_start(const struct store *store, uint32_t group_id);

/* Takes the next step of a recovery, if one is due for this replica. It is called periodically. */
void group_follow_recovery(struct task *task, struct group *group, uint32_t epoch_to_start);

#endif
