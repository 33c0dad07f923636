/* membership_plan.h: computes the next cluster membership record from the current record and the
 * observed state of the nodes. The functions do no I/O.
 *
 * A node is in one of four states. An inactive node (`aside`) is joining or leaving, and neither
 * votes nor serves. A voting node holds replicas. A `spare` node serves clients but does not
 * vote, because it holds no replicas or because its zone would have too many votes (zone_map.h). A
 * removed node (`gone`) has left for good.
 *
 *                          has its replicas        is leaving, replicas have moved
 *     joins ──> inactive ──────────────────> voting ──────────────────────> inactive ──> removed
 *                  │                          ^  │ has none left               ^
 *                  │        received replicas │  v                             │
 *                  └───── needs none ──────> spare ──────── is leaving ────────┘
 *
 * Administrative commands only record the desired state and are idempotent. membership_next_step
 * then moves toward that state, one step per call.
 *
 * Invariants (membership.md):
 * 1. Each record changes the vote of at most one node, and only after the previous record has
 *    propagated.
 * 2. A voting replica is given up only in exchange for one on a live node that its tablespace
 *    allows (region_rules.h). The number of replicas falls only after a command, and only live
 *    nodes keep theirs.
 * 3. No step leaves the voting nodes without a live majority, or breaks a promise of the status
 *    about them (vote_plan.h).
 * 4. A node is removed only by a command. It comes from an operator, or from an empty store that
 *    joins at the same address.
 * 5. A new group receives tablets only after a record that contains it has propagated
 *    (resharding.md, P3).
 */
#ifndef CAIRN_STORAGE_PLACEMENT_MEMBERSHIP_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_MEMBERSHIP_PLAN_H

#include "storage/placement/balance.h"
#include "storage/tablet/store_dir.h"

/* The state of the nodes as the placement controller observes it. */
struct cluster_observation {
    struct node_set alive;
    /* Nodes that have been unresponsive for so long that their replicas are replaced. */
    struct node_set dead;
    struct node_set full; /* Nodes whose disk is full. */
    /* Live nodes that have the current membership record and whose Raft groups are on their
     * assigned nodes. */
    struct node_set in_place;
    /* Nodes that lead some Raft group, or might because they have an older membership record. */
    struct node_set leading;
    struct node_set working; /* Nodes that may be running scheduled jobs. */
    /* Whether the current membership record has propagated, so that no node holds a lease under an
     * older one (membership.md, M4). */
    bool has_propagated;
    /* Whether a live node may be running a commit that relies on an older record (C13). */
    bool has_older_commits;
    bool joined_lately;
    /* Whether a node has only just been lost, so that others in `alive` may have failed with it. */
    bool lost_lately;
    struct node_set current; /* Live nodes that have the current membership record. */
    /* The highest cluster version that each live node supports, indexed by node ID. */
    uint32_t levels[STORE_NODES_MAX + 1];
    uint32_t epochs[STORE_NODES_MAX + 1];
    struct region_list preferred_regions; /* The setting `preferred_leader_region`. */
    /* The numbers of groups that resharding has asked for, by the tablespaces' slots. */
    uint32_t groups_wanted[1 + TABLESPACES_MAX];
};

/* The administrative commands. Their numbers are sent between nodes, so only append to this list.
 */
enum admin_command_kind : uint8_t {
    ADMIN_JOIN = 1,
    ADMIN_DRAIN,
    ADMIN_DECOMMISSION,
    ADMIN_REPLACE,
    ADMIN_RECOMMISSION,
    /* Raises the cluster version to the version that the nodes support (kv_cluster_version.h). */
    ADMIN_FINALIZE,
    /* Reports the state of rebalancing (balancer.h) and changes nothing. As a dry run, it also
     * lists the planned steps. */
    ADMIN_EXPLAIN,
    /* Records the zone of a node. Each node sends it for itself. */
    ADMIN_SET_ZONE,
    /* Sets the number of replicas of each data group, which is given in place of a node ID. */
    ADMIN_SET_REPLICATION,
    /* Recovers lost groups (recovery_plan.h). In place of a node ID, it has a group ID, or 0 for
     * all groups. In place of a nonce, it has the ID of the plan. */
    ADMIN_RECOVER,
    ADMIN_RECOVER_EMPTY, /* The same, and a group without any replica is created empty. */
    /* Asks the balancer for as many data groups as the node ID says. The result's
     * node is the number that the cluster is going to have. */
    ADMIN_ADD_GROUPS,
    /* It acts as ADMIN_SET_ZONE, and also records the
     * node's region. The zone may then be empty. */
    ADMIN_SET_REGION,
    /* These have a tablespace in place of a nonce, as ADMIN_ADD_GROUPS has (tablespace_admin.h). */
    ADMIN_SET_TABLESPACE,
    ADMIN_DROP_TABLESPACE,
    ADMIN_SHOW_TABLESPACE,
    ADMIN_COMMANDS_END
};

struct admin_command {
    enum admin_command_kind verb;
    bool dry_run;
    /* The ID of the target node. For ADMIN_JOIN, the new node's addresses and nonce. For
     * ADMIN_SET_ZONE, also its zone. */
    struct store_node node;
    /* For ADMIN_JOIN, the address at which the new node reached the cluster. */
    char dialled[STORE_ADDRESS_MAX];
    /* Whether `sequence` is set. It is not in commands from new nodes that
     * ask to join. */
    bool has_sequence;
    /* The sequence number that the sender believes the controller expects next. */
    uint64_t sequence;
    struct place_policy policy; /* For ADMIN_SET_TABLESPACE. */
};

enum { ADMIN_TEXT_MAX = 300 };

struct admin_result {
    uint32_t node;
    bool changed; /* Whether the membership record was changed and its version incremented. */
    bool done; /* Whether the command is complete, so that the caller need not wait any longer. */
    char text[ADMIN_TEXT_MAX]; /* A status message for the operator and the server log. */
    /* If not 0, the command was not executed and must be sent again with this sequence number. */
    uint64_t expected_sequence;
};

/* Fills in the initial membership record. Version 0 is never stored, because it can be derived from
 * the number of nodes. */
void membership_init_record(struct store_identity *id);
/* Returns how many replicas the group should have. The system group gets five from five nodes on,
 * unless only three of them can be placed so that they survive the loss of a zone. */
uint32_t membership_wanted_replicas(const struct store_identity *id, uint32_t group);

/* Applies an administrative command to the membership record in `id`.
 *
 * Fails with undefined_object (42704) if the node does not exist, with
 * object_not_in_prerequisite_state (55000) if the cluster's state does not allow the command, and
 * with program_limit_exceeded (54000) if all node IDs are used up. After a failure the caller must
 * discard `id`.
 */
int membership_apply_command(struct store_identity *id, const struct cluster_observation *sight,
                             const struct admin_command *order, struct admin_result *out,
                             struct err *err) MUST_CHECK;
/* Applies the next automatic step to the membership record in `id`, if one is due. A step reassigns
 * replicas, changes the state of nodes or opens new groups for tablets. */
void membership_next_step(struct store_identity *id, const struct cluster_observation *sight,
                          struct admin_result *out);
/* Applies a BALANCE_ADD or BALANCE_COPY step to the membership record in `id`. The step must have
 * been computed for this version of the record. */
void membership_rebalance(struct store_identity *id, const struct balance_step *step,
                          struct admin_result *out);

#endif
