/* region_rules.h: applies the tablespaces' policies (place_policy.h) to the nodes of a cluster. The
 * functions do no I/O.
 *
 * Every set of replicas has a *cost*, which compares the following in this order:
 *
 * 1. The replicas on nodes outside the policy's regions.
 * 2. The excess (zone_map.h) in regions. With survive = 'zone', criterion 4 takes its place.
 * 3. The excess in zones.
 * 4. The sum of the positions of the replicas' regions in the order of preference, in which the
 *    leaders' regions come first.
 *
 * Groups without a policy may use all nodes, and `preferred_leader_region` is their order.
 *
 * Each criterion is a convex function of the number of replicas in a region or a zone, and zones
 * are nested in regions. Adding the cheapest node repeatedly thus gives the lowest cost, and so
 * does moving one replica at a time while that lowers the cost. Only the repair of a dead node's
 * replicas raises the cost, and never by criterion 1.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_REGION_RULES_H
#define CAIRN_STORAGE_PLACEMENT_REGION_RULES_H

#include "storage/tablet/zone_map.h"

struct region_rule {
    struct node_set banned; /* The nodes that may not get a voting replica. */
    bool stays_in_first_region;
    /* The nodes of each region, in the order of preference. The first leader_tier_count should
     * lead. */
    uint8_t tier_count, leader_tier_count;
    struct node_set tiers[REGION_LIST_MAX];
};

/* Zeroed rules describe a cluster without regions, in which the cost only depends on the zones. */
struct region_rules {
    bool has_regions;
    struct zone_map regions;
    struct region_rule of_slot[1 + TABLESPACES_MAX];
};

/* What the cost of one group's replicas depends on. */
struct replica_goal {
    const struct region_rules *rules;
    const struct zone_map *zones;
    uint32_t slot;
    uint32_t replicas; /* How many the group has when it is complete. */
};

/* `preferred` is the setting `preferred_leader_region`. */
void region_rules_init(struct region_rules *rules, const struct store_identity *id,
                       const struct region_list *preferred);
/* Returns the nodes that may not get a voting replica of the group. */
struct node_set region_find_banned(const struct store_identity *id, uint32_t group);

uint32_t region_cost(const struct replica_goal *goal, struct node_set holders);
/* Returns the allowed nodes of `candidates` whose addition to `holders` costs least. */
struct node_set region_best_additions(const struct replica_goal *goal, struct node_set holders,
                                      struct node_set candidates);
/* Returns the lowest cost of a complete group on `nodes`, or UINT32_MAX if too few are allowed. */
uint32_t region_lowest_cost(const struct replica_goal *goal, struct node_set nodes);

/* Checks that groups with `replicas` replicas on `nodes` can meet the policy. Fails with
 * object_not_in_prerequisite_state (55000) and the reason. */
int region_check_policy(const struct store_identity *id, struct node_set nodes, uint32_t replicas,
                        const struct place_policy *policy, struct err *err) MUST_CHECK;
/* Returns whether the replicas of the slot's groups are assigned to live nodes as its policy
 * demands. If not, `why` receives the reason. */
bool region_is_policy_met(const struct store_identity *id, struct node_set alive, uint32_t slot,
                          char *why, size_t why_size);

#endif
