/* region_rules.c: the cost of a set of replicas, and the checks of a policy against the nodes. */
#include "storage/placement/region_rules.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

/* Each criterion of the cost stays below this, for up to PLACE_REPLICAS_MAX replicas. */
enum { CRITERION_RANGE = 64 };

static struct node_set find_banned(const struct store_identity *id, const struct place_policy *p)
{
    struct node_set banned = p->survive ? node_set_upto(NODE_SET_MAX) : NODE_SET_EMPTY;
    for (uint32_t i = 0; i < p->regions.count; i++)
        banned = node_set_minus(banned, region_members(id, p->regions.names[i]));
    return banned;
}

struct node_set region_find_banned(const struct store_identity *id, uint32_t group)
{
    const struct tablespace_record *record = &id->roster.tablespaces;
    return find_banned(id, &record->slots[record->slot_of[group]].policy);
}

static void init_rule(struct region_rule *rule, const struct store_identity *id,
                      const struct place_policy *policy, const struct region_list *preferred)
{
    const struct region_list *leaders = policy->survive ? &policy->leaders : preferred;
    *rule = (struct region_rule){.banned = find_banned(id, policy),
                                 .stays_in_first_region = policy->survive == SURVIVE_ZONE};
    for (uint32_t i = 0; i < leaders->count; i++)
        rule->tiers[rule->tier_count++] = region_members(id, leaders->names[i]);
    for (uint32_t i = 0; i < policy->regions.count; i++)
        if (region_list_find(leaders, policy->regions.names[i]) < 0)
            rule->tiers[rule->tier_count++] = region_members(id, policy->regions.names[i]);
    rule->leader_tier_count = leaders->count ? leaders->count : rule->tier_count;
}

void region_rules_init(struct region_rules *rules, const struct store_identity *id,
                       const struct region_list *preferred)
{
    const struct tablespace_record *record = &id->roster.tablespaces;
    rules->has_regions = !node_set_is_empty(region_find_labeled(id));
    region_map_init(&rules->regions, id);
    for (uint32_t slot = 0; slot <= record->last_slot; slot++) {
        init_rule(&rules->of_slot[slot], id, &record->slots[slot].policy, preferred);
        rules->has_regions |= record->slots[slot].policy.survive != 0;
    }
}

static uint32_t sum_positions(const struct region_rule *rule, struct node_set holders)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < rule->tier_count; i++) {
        holders = node_set_minus(holders, rule->tiers[i]);
        sum += node_set_count(holders);
    }
    return sum;
}

uint32_t region_cost(const struct replica_goal *goal, struct node_set holders)
{
    const struct region_rule *rule = &goal->rules->of_slot[goal->slot];
    uint32_t positions = sum_positions(rule, holders);
    const uint32_t criteria[] = {node_set_count(node_set_intersect(holders, rule->banned)),
                                 rule->stays_in_first_region
                                     ? positions
                                     : zone_excess(&goal->rules->regions, holders, goal->replicas),
                                 zone_excess(goal->zones, holders, goal->replicas), positions};
    uint32_t cost = 0;
    for (size_t i = 0; i < sizeof criteria / sizeof *criteria; i++)
        cost = cost * CRITERION_RANGE + criteria[i];
    return cost;
}

struct node_set region_best_additions(const struct replica_goal *goal, struct node_set holders,
                                      struct node_set candidates)
{
    if (!goal->rules->has_regions)
        return zone_best_additions(goal->zones, holders, candidates, goal->replicas);
    struct node_set best = NODE_SET_EMPTY;
    uint32_t lowest = UINT32_MAX;
    candidates = node_set_minus(candidates, goal->rules->of_slot[goal->slot].banned);
    for (uint32_t node = 0; (node = node_set_next(candidates, node));) {
        uint32_t cost = region_cost(goal, node_set_with(holders, node));
        if (cost > lowest)
            continue;
        best = node_set_with(cost < lowest ? NODE_SET_EMPTY : best, node);
        lowest = cost;
    }
    return best;
}

uint32_t region_lowest_cost(const struct replica_goal *goal, struct node_set nodes)
{
    struct node_set chosen = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < goal->replicas; i++) {
        struct node_set best = region_best_additions(goal, chosen, node_set_minus(nodes, chosen));
        if (node_set_is_empty(best))
            return UINT32_MAX;
        node_set_add(&chosen, node_set_next(best, 0));
    }
    return region_cost(goal, chosen);
}

/* ---- whether the nodes can meet a policy ---- */

static int check_regions_exist(const struct store_identity *id, struct node_set nodes,
                               const struct region_list *list, struct err *err)
{
    uint32_t i = 0;
    while (i < list->count && node_set_overlaps(nodes, region_members(id, list->names[i])))
        i++;
    if (i == list->count)
        return 0;
    struct buf names = {0};
    struct node_set left = node_set_intersect(nodes, region_find_labeled(id));
    for (uint32_t node = 0; (node = node_set_next(left, node));) {
        buf_printf(&names, "%s%s", names.len ? ", " : "", id->nodes[node - 1].region);
        left = node_set_minus(left, region_members(id, id->nodes[node - 1].region));
    }
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "no node is in region %s", list->names[i]);
    if (names.len)
        err_detail(err, "The nodes are in these regions: %s.", buf_text(&names));
    buf_done(&names);
    return err_hint(err, "Start nodes with --region %s.", list->names[i]);
}

static int check_zones(const struct store_identity *id, struct node_set nodes, uint32_t replicas,
                       const char *region, struct err *err)
{
    struct zone_map zones;
    zone_map_init(&zones, id);
    nodes = node_set_intersect(nodes, region_members(id, region));
    if (zone_can_spread(&zones, nodes, replicas))
        return 0;
    if (node_set_count(nodes) < replicas)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "survive = 'zone' needs %u nodes in region %s, which has %u", replicas, region,
                node_set_count(nodes));
    else
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "region %s has too few zones to keep fewer than half of %u replicas in each",
                region, replicas);
    return err_hint(err, "Start nodes with --region %s in at least three zones.", region);
}

int region_check_policy(const struct store_identity *id, struct node_set nodes, uint32_t replicas,
                        const struct place_policy *policy, struct err *err)
{
    if (check_regions_exist(id, nodes, &policy->regions, err) ||
        check_regions_exist(id, nodes, &policy->read_regions, err))
        return err->code;
    if (policy->survive == SURVIVE_ZONE)
        return check_zones(id, nodes, replicas, policy->regions.names[0], err);
    struct zone_map regions;
    region_map_init(&regions, id);
    nodes = node_set_minus(nodes, find_banned(id, policy));
    if (!policy->survive || zone_can_spread(&regions, nodes, replicas))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the listed regions have too few nodes to keep fewer than half of %u replicas in each",
            replicas);
    return err_hint(err, "Start more nodes in the regions that have only one.");
}

/* ---- whether a policy is met ---- */

struct inspection {
    const struct store_identity *id;
    struct node_set alive;
    struct region_rules rules;
    struct zone_map zones;
    struct replica_goal goal;
    uint32_t lowest_cost;
    struct err why;
};

static int inspect_group(struct inspection *x, uint32_t group, const struct place_policy *policy)
{
    const int code = ERR_OBJECT_NOT_IN_PREREQUISITE_STATE;
    struct node_set holders = x->id->roster.holders[group - 1];
    struct node_set all = node_set_union(holders, x->id->roster.tablespaces.readers[group]);
    uint32_t down = node_set_next(node_set_minus(all, x->alive), 0);
    uint32_t outside =
        node_set_next(node_set_intersect(holders, x->rules.of_slot[x->goal.slot].banned), 0);
    if (outside)
        return err_set(&x->why, code, "group %u has a replica on node %u, outside its regions",
                       group, outside);
    if (down)
        return err_set(&x->why, code, "node %u, which has a replica of group %u, is down", down,
                       group);
    if (node_set_count(holders) != x->goal.replicas)
        return err_set(&x->why, code, "group %u has %u replicas instead of %u", group,
                       node_set_count(holders), x->goal.replicas);
    if (region_cost(&x->goal, holders) > x->lowest_cost)
        return err_set(&x->why, code,
                       "the replicas of group %u are not spread as the policy demands", group);
    for (uint32_t i = 0; i < policy->read_regions.count; i++)
        if (!node_set_overlaps(all, region_members(x->id, policy->read_regions.names[i])))
            return err_set(&x->why, code, "group %u has no replica in region %s", group,
                           policy->read_regions.names[i]);
    return 0;
}

bool region_is_policy_met(const struct store_identity *id, struct node_set alive, uint32_t slot,
                          char *why, size_t why_size)
{
    const struct place_policy *policy = &id->roster.tablespaces.slots[slot].policy;
    if (!policy->survive)
        return true;
    struct node_set staying = store_identity_staying(id);
    struct inspection *x = mem_zalloc(1, sizeof *x);
    x->id = id;
    x->alive = alive;
    region_rules_init(&x->rules, id, &(struct region_list){0});
    zone_map_init(&x->zones, id);
    x->goal =
        (struct replica_goal){&x->rules, &x->zones, slot, store_identity_replication_factor(id)};
    x->lowest_cost = region_lowest_cost(&x->goal, staying);
    int rc = region_check_policy(id, staying, x->goal.replicas, policy, &x->why);
    if (!rc && !tablespace_record_count_groups(id, slot))
        rc = err_set(&x->why, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                     "too few nodes in its regions are up to create its groups");
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; !rc && group <= 1 + id->n_data_groups; group++)
        if (id->roster.tablespaces.slot_of[group] == slot)
            rc = inspect_group(x, group, policy);
    if (rc)
        (void)snprintf(why, why_size, "%.*s", (int)why_size - 1, x->why.message);
    free(x);
    return rc == 0;
}
