/* vote_plan.h: orders the steps from the present voting nodes to the wanted ones. The functions do
 * no I/O.
 *
 * Votes change one at a time (membership.md, M4), so a zone or a region can have half of them on
 * the way although it has fewer at both ends. The *path* first revokes the votes of nodes that are
 * down, then grants votes in the regions and zones with the fewest, and then revokes votes in those
 * with the most. It starts with a temporary vote for a spare node if it then survives more:
 *
 *     votes per region   2,2,1 ──> 2,2,2 ──> 3,2,2 ──> 2,2,2 ──> 2,2,1    instead of 3,2,1
 *
 * Invariant: while the live and the wanted nodes stay the same, no step lowers what the weakest set
 * on the remaining path survives. The status can therefore promise that level.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_VOTE_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_VOTE_PLAN_H

#include "storage/placement/survival.h"
#include "storage/tablet/zone_map.h"

struct vote_path {
    struct node_set weakest;   /* The first set of voting nodes on it that survives the least. */
    enum survival_level level; /* What that set survives. */
};

struct vote_plan {
    struct zone_map zones, regions;
    struct node_set alive, voters, wanted;
    struct node_set departing; /* Nodes that are leaving and have no replicas left. */
    struct node_set needless;  /* Unwanted voters without which a live majority remains. */
    struct vote_path path;
    uint32_t temporary_voter; /* The spare node with which the path starts, or 0. */
};

/* The record must have been through membership_init_record. */
void vote_plan_init(struct vote_plan *plan, const struct store_identity *id, struct node_set alive);
/* Returns the node whose vote changes next, or 0 if the change must wait for another node. `due`
 * has either nodes that are ready for a vote, or needless voters. The result is one of them, or the
 * temporary voter. */
uint32_t vote_plan_choose(const struct vote_plan *plan, struct node_set due);

#endif
