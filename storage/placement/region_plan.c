/* region_plan.c: keeps the groups of each tablespace where its policy wants them. */
#include "storage/placement/region_plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

struct planner {
    struct store_identity *id;
    const struct cluster_observation *sight;
    struct region_rules rules;
    struct zone_map zones;
    struct node_set takers; /* The nodes that can take a replica now. */
    /* The voting and read-only replicas on each node: all of them, and those of the slot that is
     * being planned. */
    uint32_t copies[NODE_SET_MAX + 1], slot_copies[NODE_SET_MAX + 1];
    uint32_t change_count;
    struct admin_result *out;
};

static struct node_set find_members(const struct store_identity *id, uint32_t group)
{
    return node_set_union(id->roster.holders[group - 1], id->roster.tablespaces.readers[group]);
}

static struct planner *planner_create(struct store_identity *id,
                                      const struct cluster_observation *sight,
                                      struct admin_result *out)
{
    struct planner *p = mem_zalloc(1, sizeof *p);
    p->id = id;
    p->sight = sight;
    p->out = out;
    region_rules_init(&p->rules, id, &sight->preferred_regions);
    zone_map_init(&p->zones, id);
    p->takers = node_set_minus(node_set_intersect(store_identity_staying(id), sight->alive),
                               node_set_union(sight->full, id->roster.recovery.unaware));
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++)
        for (uint32_t node = 0; (node = node_set_next(find_members(id, group), node));)
            p->copies[node]++;
    return p;
}

static bool is_in_slot(const struct planner *p, uint32_t group, uint32_t slot)
{
    return p->id->roster.tablespaces.slot_of[group] == slot;
}

static void begin_slot(struct planner *p, uint32_t slot)
{
    memset(p->slot_copies, 0, sizeof p->slot_copies);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + p->id->n_data_groups; group++)
        for (uint32_t node = 0; is_in_slot(p, group, slot) &&
                                (node = node_set_next(find_members(p->id, group), node));)
            p->slot_copies[node]++;
}

/* A tablespace's groups should be spread evenly by themselves, because their leaders should be. */
static uint64_t weigh(const struct planner *p, uint32_t node)
{
    return (uint64_t)p->slot_copies[node] << 32 | p->copies[node];
}

static uint32_t find_lightest(const struct planner *p, struct node_set among)
{
    uint32_t best = node_set_next(among, 0);
    for (uint32_t node = best; (node = node_set_next(among, node));)
        best = weigh(p, node) < weigh(p, best) ? node : best;
    return best;
}

/* Counts a replica of a data group that moves. Either node may be 0. */
static void count_move(struct planner *p, uint32_t from, uint32_t to)
{
    p->copies[from]--;
    p->slot_copies[from]--;
    p->copies[to]++;
    p->slot_copies[to]++;
}

/* ---- read-only replicas ---- */

static void assign_readers(struct planner *p, uint32_t group, const struct region_list *regions)
{
    struct store_roster *r = &p->id->roster;
    struct node_set lasting = node_set_minus(store_identity_staying(p->id), p->sight->dead);
    bool is_recovering = r->recovery.phases[group] != RECOVERY_NONE;
    bool is_up = node_set_is_majority(p->sight->alive, r->holders[group - 1]);
    /* A group that is down cannot change its members, so it loses only those that are leaving. */
    struct node_set readers =
        is_up ? NODE_SET_EMPTY : node_set_minus(r->tablespaces.readers[group], r->leaving);
    for (uint32_t i = 0; is_up && !is_recovering && i < regions->count; i++) {
        struct node_set region =
            node_set_intersect(region_members(p->id, regions->names[i]), lasting);
        if (node_set_overlaps(region, r->holders[group - 1]))
            continue;
        uint32_t node = node_set_next(node_set_intersect(region, r->tablespaces.readers[group]), 0);
        if (!node) {
            node = find_lightest(p, node_set_intersect(region, p->takers));
            count_move(p, 0, node);
        }
        node_set_add(&readers, node);
    }
    if (node_set_equal(readers, r->tablespaces.readers[group]))
        return;
    r->tablespaces.readers[group] = readers;
    if (!p->change_count++)
        (void)snprintf(p->out->text, sizeof p->out->text, "group %u gets %u read-only replicas",
                       group, node_set_count(readers));
}

/* ---- new groups ---- */

static bool add_group(struct planner *p, uint32_t slot)
{
    struct store_roster *r = &p->id->roster;
    struct replica_goal goal = {&p->rules, &p->zones, slot, PLACE_REPLICAS};
    struct node_set holders = NODE_SET_EMPTY;
    /* A cluster that has never had three nodes has one replica of each group. */
    uint32_t count = node_set_count(r->holders[0]) < PLACE_REPLICAS ? 1 : PLACE_REPLICAS;
    struct node_set nodes = count == 1 ? node_set_intersect(p->takers, r->holders[0]) : p->takers;
    for (uint32_t i = 0; i < count; i++)
        node_set_add(&holders,
                     find_lightest(
                         p, region_best_additions(&goal, holders, node_set_minus(nodes, holders))));
    if (node_set_count(holders) < count || p->id->n_data_groups >= PLACE_DATA_GROUPS_MAX)
        return false;
    for (uint32_t node = 0; (node = node_set_next(holders, node));)
        count_move(p, 0, node);
    r->holders[++p->id->n_data_groups] = r->born[r->n_added++] = holders;
    r->n_closed++;
    r->tablespaces.slot_of[1 + p->id->n_data_groups] = (uint8_t)slot;
    if (!p->change_count++)
        (void)snprintf(p->out->text, sizeof p->out->text, "add group %u to tablespace %u",
                       1 + p->id->n_data_groups, r->tablespaces.slots[slot].tablespace);
    return true;
}

static void add_groups(struct planner *p, uint32_t slot)
{
    uint32_t count = tablespace_record_count_groups(p->id, slot);
    uint32_t wanted = balance_doubled(TABLESPACE_GROUPS_MIN, p->sight->groups_wanted[slot],
                                      PLACE_DATA_GROUPS_MAX);
    while (count < wanted && add_group(p, slot))
        count++;
}

/* ---- moving replicas ---- */

/* Makes the move that lowers the group's cost most. */
static void improve_group(struct planner *p, const struct replica_goal *goal, uint32_t group)
{
    struct node_set *holders = &p->id->roster.holders[group - 1];
    struct node_set takers = node_set_minus(p->takers, *holders);
    uint32_t lowest = region_cost(goal, *holders);
    uint32_t best_from = 0;
    uint32_t best_to = 0;
    for (uint32_t from = 0; (from = node_set_next(*holders, from));) {
        struct node_set rest = node_set_without(*holders, from);
        uint32_t to = find_lightest(p, region_best_additions(goal, rest, takers));
        uint32_t cost = region_cost(goal, node_set_with(rest, to));
        if (!to || cost > lowest ||
            (cost == lowest && (!best_from || weigh(p, from) <= weigh(p, best_from))))
            continue;
        lowest = cost;
        best_from = from;
        best_to = to;
    }
    if (!best_from)
        return;
    *holders = node_set_with(node_set_without(*holders, best_from), best_to);
    if (group != PLACE_SYSTEM_GROUP)
        count_move(p, best_from, best_to);
    if (!p->change_count++)
        (void)snprintf(p->out->text, sizeof p->out->text,
                       "move a replica of group %u from node %u to %u, in region %s", group,
                       best_from, best_to, p->id->nodes[best_to - 1].region);
}

static void improve_groups(struct planner *p, uint32_t slot)
{
    const struct store_roster *r = &p->id->roster;
    struct replica_goal goal = {&p->rules, &p->zones, slot, 0};
    uint32_t lowest = 0;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= 1 + p->id->n_data_groups; group++) {
        struct node_set holders = r->holders[group - 1];
        if (!is_in_slot(p, group, slot) || r->recovery.phases[group] != RECOVERY_NONE ||
            !node_set_is_subset(holders, p->sight->in_place) ||
            node_set_count(holders) < PLACE_REPLICAS)
            continue;
        if (goal.replicas != node_set_count(holders)) {
            goal.replicas = node_set_count(holders);
            lowest = region_lowest_cost(&goal, node_set_union(p->takers, p->sight->full));
        }
        if (lowest == UINT32_MAX || region_cost(&goal, holders) > lowest)
            improve_group(p, &goal, group);
    }
}

static void plan_slot(struct planner *p, uint32_t slot)
{
    const struct tablespace_slot *entry = &p->id->roster.tablespaces.slots[slot];
    struct node_set lasting = node_set_minus(store_identity_staying(p->id), p->sight->dead);
    begin_slot(p, slot);
    /* While nodes are still being given their regions, moves of other groups would be wasted.
     * Within a single region, the balancer spreads them at its own pace. */
    bool is_labeled =
        region_has_several(p->id) && node_set_is_subset(lasting, region_find_labeled(p->id));
    if ((entry->policy.survive || is_labeled) && !p->sight->has_older_commits)
        improve_groups(p, slot);
    if (entry->tablespace > TABLESPACE_DROPPED)
        add_groups(p, slot);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + p->id->n_data_groups; group++)
        if (slot && is_in_slot(p, group, slot))
            assign_readers(p, group, &entry->policy.read_regions);
}

bool region_plan_next_step(struct store_identity *id, const struct cluster_observation *sight,
                           struct admin_result *out)
{
    if (!tablespace_record_is_needed(id))
        return false;
    struct planner *p = planner_create(id, sight, out);
    for (uint32_t slot = 0; slot <= id->roster.tablespaces.last_slot; slot++)
        plan_slot(p, slot);
    uint32_t count = p->change_count;
    size_t len = strlen(out->text);
    if (count > 1)
        (void)snprintf(out->text + len, sizeof out->text - len, "; the first of %u changes", count);
    free(p);
    return count > 0;
}

/* ---- commands ---- */

/* Returns whether the slot can be taken over. Groups that are down could not move. */
static bool is_free(const struct store_identity *id, struct node_set alive, int slot)
{
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++)
        if (id->roster.tablespaces.slot_of[group] == slot &&
            !node_set_is_majority(alive, id->roster.holders[group - 1]))
            return false;
    return id->roster.tablespaces.slots[slot].tablespace == TABLESPACE_DROPPED;
}

/* Returns the slot for a new tablespace, or fails if there is none. */
static int take_slot(struct store_identity *id, struct node_set alive, int *slot, struct err *err)
{
    struct tablespace_record *record = &id->roster.tablespaces;
    for (*slot = 1; *slot <= record->last_slot; ++*slot)
        if (is_free(id, alive, *slot))
            return 0;
    *slot = -1;
    if (record->last_slot == TABLESPACES_MAX)
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a cluster can have at most %d tablespaces",
                TABLESPACES_MAX);
    else if (id->n_data_groups + TABLESPACE_GROUPS_MIN > PLACE_DATA_GROUPS_MAX)
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                "a tablespace needs %d data groups, but the cluster already has %u of at most %d",
                TABLESPACE_GROUPS_MIN, id->n_data_groups, PLACE_DATA_GROUPS_MAX);
    else
        *slot = ++record->last_slot;
    return *slot < 0 ? err_hint(err, "First drop another tablespace whose nodes are up.") : 0;
}

static int set_policy(struct store_identity *id, struct node_set alive,
                      const struct admin_command *order, int slot, struct admin_result *out,
                      struct err *err)
{
    struct tablespace_slot *slots = id->roster.tablespaces.slots;
    uint32_t tablespace = (uint32_t)order->node.nonce;
    out->done = true;
    out->changed = slot < 0 || !place_policy_equal(&slots[slot].policy, &order->policy);
    if (!out->changed)
        return 0;
    if (region_check_policy(id, store_identity_staying(id), store_identity_replication_factor(id),
                            &order->policy, err) ||
        (slot < 0 && take_slot(id, alive, &slot, err)))
        return err->code;
    slots[slot] = (struct tablespace_slot){tablespace, order->policy};
    (void)snprintf(out->text, sizeof out->text, "tablespace %u has a new placement policy",
                   tablespace);
    return 0;
}

/* Returns whether the group accepts tablets and is on allowed nodes, or else explains why not. */
static bool is_usable(const struct store_identity *id, const struct cluster_observation *sight,
                      uint32_t group, struct admin_result *out)
{
    struct node_set holders = id->roster.holders[group - 1];
    struct node_set live = node_set_intersect(find_members(id, group), sight->alive);
    if (group + id->roster.n_closed > 1 + id->n_data_groups)
        (void)snprintf(out->text, sizeof out->text, "group %u does not accept tablets yet", group);
    else if (node_set_overlaps(holders, region_find_banned(id, group)))
        (void)snprintf(out->text, sizeof out->text,
                       "group %u still has replicas outside its regions", group);
    else if (!node_set_is_majority(live, holders))
        (void)snprintf(out->text, sizeof out->text, "most nodes of group %u are down", group);
    else if (!node_set_is_subset(live, sight->in_place))
        (void)snprintf(out->text, sizeof out->text, "replicas of node %u are being copied",
                       node_set_next(node_set_minus(live, sight->in_place), 0));
    return !*out->text;
}

static void show_progress(const struct store_identity *id, const struct cluster_observation *sight,
                          uint32_t slot, struct admin_result *out)
{
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++)
        if (id->roster.tablespaces.slot_of[group] == slot && !is_usable(id, sight, group, out))
            return;
    uint32_t behind = node_set_next(node_set_minus(sight->alive, sight->current), 0);
    if (!tablespace_record_count_groups(id, slot))
        (void)snprintf(out->text, sizeof out->text, "too few nodes are up to create its groups");
    else if (behind)
        (void)snprintf(out->text, sizeof out->text, "node %u has an older membership record",
                       behind);
    out->node = !*out->text;
    out->done =
        out->node && region_is_policy_met(id, sight->alive, slot, out->text, sizeof out->text);
}

int region_plan_apply_command(struct store_identity *id, const struct cluster_observation *sight,
                              const struct admin_command *order, struct admin_result *out,
                              struct err *err)
{
    struct tablespace_record *record = &id->roster.tablespaces;
    uint32_t tablespace = (uint32_t)order->node.nonce;
    int slot = tablespace_record_find(record, tablespace);
    if (tablespace <= TABLESPACE_DROPPED)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "the default tablespace has no placement policy");
    if (order->verb == ADMIN_SET_TABLESPACE)
        return set_policy(id, sight->alive, order, slot, out, err);
    if (order->verb == ADMIN_SHOW_TABLESPACE && slot < 0)
        return err_set(err, ERR_UNDEFINED_OBJECT, "tablespace %u has no Raft groups", tablespace);
    if (order->verb == ADMIN_SHOW_TABLESPACE) {
        show_progress(id, sight, (uint32_t)slot, out);
        return 0;
    }
    out->done = true;
    out->changed = slot >= 0;
    if (out->changed)
        record->slots[slot] = (struct tablespace_slot){.tablespace = TABLESPACE_DROPPED};
    (void)snprintf(out->text, sizeof out->text, "tablespace %u has been dropped", tablespace);
    return 0;
}

int region_plan_check_change(const struct store_identity *id, struct node_set nodes,
                             uint32_t replicas, const char *what, struct err *err)
{
    const struct tablespace_record *record = &id->roster.tablespaces;
    for (uint32_t slot = 1; slot <= record->last_slot; slot++) {
        const struct place_policy *policy = &record->slots[slot].policy;
        struct err reason;
        if (region_check_policy(id, store_identity_staying(id),
                                store_identity_replication_factor(id), policy, &reason) ||
            !region_check_policy(id, nodes, replicas, policy, &reason))
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "%s, the policy of the tablespace with OID %u could not be met: %s", what,
                record->slots[slot].tablespace, reason.message);
        return err_hint(err, "First start more nodes in its regions, or change it with ALTER "
                             "TABLESPACE.");
    }
    return 0;
}
