/* vote_plan.c: finds the path to the wanted voting nodes, and keeps each step as safe as it. */
#include "storage/placement/vote_plan.h"

static enum survival_level rate_voters(const struct vote_plan *plan, struct node_set voters)
{
    if (!node_set_is_majority(plan->alive, voters))
        return SURVIVAL_UNAVAILABLE;

    enum survival_level level = SURVIVAL_REGION;
    for (uint32_t node = 0; (node = node_set_next(voters, node));) {
        struct node_set left[SURVIVAL_REGION + 1] = {[SURVIVAL_NOTHING] = plan->alive};
        left[SURVIVAL_NODE] = node_set_without(plan->alive, node);
        left[SURVIVAL_ZONE] = node_set_minus(left[SURVIVAL_NODE], plan->zones.others[node]);
        left[SURVIVAL_REGION] = node_set_minus(left[SURVIVAL_ZONE], plan->regions.others[node]);
        while (level > SURVIVAL_NOTHING && !node_set_is_majority(left[level], voters))
            level--;
    }
    return level;
}

static struct node_set find_needless(const struct vote_plan *plan, struct node_set voters)
{
    struct node_set needless = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(node_set_minus(voters, plan->wanted), node));)
        if (node_set_is_majority(plan->alive, node_set_without(voters, node)))
            node_set_add(&needless, node);
    return needless;
}

/* Returns the node of `due` whose change spreads the votes best over the regions, and then over the
 * zones. Among equals, a departing node comes first. Returns 0 if `due` is empty. */
static uint32_t find_first(const struct vote_plan *plan, struct node_set voters,
                           struct node_set due)
{
    uint32_t best = 0;
    int best_rank = 0;
    for (uint32_t node = 0; (node = node_set_next(due, node));) {
        int in_region = node_set_count(node_set_intersect(voters, plan->regions.others[node]));
        int in_zone = node_set_count(node_set_intersect(voters, plan->zones.others[node]));
        int crowding = in_region * NODE_SET_MAX + in_zone;
        int rank = node_set_has(voters, node) ? 2 * crowding + node_set_has(plan->departing, node)
                                              : -crowding;
        if (!best || rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

/* Returns the nodes whose votes would change next if every live node had its replicas. */
static struct node_set find_due(const struct vote_plan *plan, struct node_set voters)
{
    struct node_set needless = find_needless(plan, voters);
    if (!node_set_is_subset(needless, plan->alive))
        return node_set_minus(needless, plan->alive);

    struct node_set missing = node_set_minus(node_set_intersect(plan->wanted, plan->alive), voters);
    return node_set_is_empty(missing) ? needless : missing;
}

/* Follows the path that starts by changing the vote of `node`, which is 0 for an empty path. */
static struct vote_path follow_path(const struct vote_plan *plan, uint32_t node)
{
    struct node_set voters = plan->voters;
    struct vote_path path = {voters, rate_voters(plan, voters)};
    for (; node; node = find_first(plan, voters, find_due(plan, voters))) {
        voters = node_set_toggle(voters, node_set_of(node));
        enum survival_level level = rate_voters(plan, voters);
        if (level < path.level)
            path = (struct vote_path){voters, level};
    }
    return path;
}

void vote_plan_init(struct vote_plan *plan, const struct store_identity *id, struct node_set alive)
{
    zone_map_init(&plan->zones, id);
    region_map_init(&plan->regions, id);
    plan->alive = alive;
    plan->voters = store_identity_counted(id);
    plan->wanted = zone_wanted_voters(id);
    plan->departing = node_set_minus(id->roster.leaving, store_identity_holding(id));
    plan->needless = find_needless(plan, plan->voters);
    plan->path = follow_path(plan, find_first(plan, plan->voters, find_due(plan, plan->voters)));
    plan->temporary_voter = 0;

    /* Each temporary vote raises the level of the path, so the steps cannot form a cycle. */
    enum survival_level present = rate_voters(plan, plan->voters);
    struct node_set spare = node_set_minus(node_set_intersect(id->roster.spare, alive),
                                           node_set_union(plan->wanted, id->roster.leaving));
    for (uint32_t node = 0; plan->path.level < present && (node = node_set_next(spare, node));) {
        struct vote_path detour = follow_path(plan, node);
        if (detour.level > plan->path.level) {
            plan->path = detour;
            plan->temporary_voter = node;
        }
    }
}

uint32_t vote_plan_choose(const struct vote_plan *plan, struct node_set due)
{
    uint32_t node = find_first(plan, plan->voters, due);
    if (!node)
        return 0;

    /* Every majority is easier to reach without the vote of a node that is down. */
    bool is_harmless =
        !node_set_has(plan->alive, node) || follow_path(plan, node).level >= plan->path.level;
    return is_harmless ? node : plan->temporary_voter;
}
