/* recovery_plan.h: finds the data groups that have lost their majority, and computes the membership
 * records that recover them (membership.md, M14 to M18). The functions do no I/O.
 *
 * Whether a group is lost depends on the Raft configuration of its most advanced replica. The
 * membership record does not tell, because it may already assign the group to other nodes.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_RECOVERY_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_RECOVERY_PLAN_H

#include "storage/placement/membership_plan.h"
#include "storage/tablet/group_recovery.h"

struct group_survey {
    uint32_t best_node; /* The node with the most advanced replica, or 0 if none has any data. */
    struct replica_state best;
    struct node_set emptied; /* The nodes whose replica is quarantined, and so cannot vote. */
};

struct replica_survey {
    struct node_set answered;
    struct group_survey groups[2 + PLACE_DATA_GROUPS_MAX]; /* Indexed by group ID. */
};

/* Compares the logs as an election does. Of two equal ones, that without a quarantine wins. */
bool replica_is_more_advanced(const struct replica_state *a, const struct replica_state *b);
void replica_survey_add(struct replica_survey *survey, uint32_t group, uint32_t node,
                        const struct replica_state *state);

/* Executes ADMIN_RECOVER or ADMIN_RECOVER_EMPTY on the membership record in `id`, and appends the
 * plan to `report`:
 *
 *     u64 ID of the plan, or 0 if it recovers nothing
 *     for each group: u32 group | sized JSON members
 *
 * The ID covers everything that the operator agrees to. Unless the command is a dry run, it must
 * carry that ID. Fails with object_not_in_prerequisite_state (55000) if it does not, or if the
 * named group is not lost, and with undefined_object (42704) if there is no such group. After a
 * failure or a dry run, the caller must discard `id`.
 */
int recovery_plan_apply(struct store_identity *id, const struct cluster_observation *sight,
                        const struct replica_survey *survey, const struct admin_command *order,
                        struct admin_result *out, struct buf *report, struct err *err) MUST_CHECK;
/* Applies the next automatic step of the recoveries, and returns whether there was one. */
bool recovery_plan_next_step(struct store_identity *id, const struct cluster_observation *sight,
                             struct admin_result *out);

#endif
