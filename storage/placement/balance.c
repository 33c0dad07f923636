/* balance.c: the rebalancing rules for replicas and leaders. The rule numbers refer to balance.h.
 */
#include "storage/placement/balance.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "storage/placement/balance_int.h"

enum {
    ROOM_PER_BYTE = 2,
    IDLE_PER_SATURATED = 100,
    /* The most leaderships that a node should need to have, as a percentage of the mean. */
    LEADS_PERCENT_MAX = 120,
    /* The most load that a node should lead, as a percentage of the mean. */
    LED_LOAD_PERCENT_MAX = 115,
    /* A transfer for load must relieve the leader's node of this fraction of its load. */
    LED_LOAD_PER_GAIN = 10,
};

static void count_group(const struct balance_group *g, struct balance_share *shares)
{
    shares[g->leader].leads++;
    shares[g->leader].led_bytes += g->bytes;
    shares[g->leader].led_load += g->load;
    for (uint32_t node = 0; (node = node_set_next(g->holders, node));) {
        shares[node].copies++;
        shares[node].bytes += g->bytes;
        shares[node].load += g->load;
    }
}

void balance_count(const struct balance_view *view, struct balance_share *shares)
{
    memset(shares, 0, (NODE_SET_MAX + 1) * sizeof *shares);
    for (uint32_t i = 1; i < view->n_groups; i++)
        count_group(&view->groups[i], shares);
}

static uint32_t find_heaviest(const struct cluster_load *s, uint64_t *mean)
{
    uint32_t heaviest = node_set_next(s->view->nodes, 0), n = 0;
    uint64_t sum = 0;
    for (uint32_t node = 0; (node = node_set_next(s->view->nodes, node)); n++) {
        sum += s->of[node].bytes;
        heaviest = s->of[node].bytes > s->of[heaviest].bytes ? node : heaviest;
    }
    *mean = n ? sum / n : 0;
    return heaviest;
}

double balance_skew(const struct balance_view *view)
{
    struct cluster_load s = {.view = view};
    uint64_t mean;
    balance_count(view, s.of);
    uint32_t heaviest = find_heaviest(&s, &mean);
    return mean ? (double)s.of[heaviest].bytes / (double)mean : 1;
}

uint32_t balance_find_emptiest(const struct cluster_load *s, struct node_set among)
{
    uint32_t best = node_set_next(among, 0);
    for (uint32_t node = best; (node = node_set_next(among, node));)
        if (s->of[node].copies != s->of[best].copies ? s->of[node].copies < s->of[best].copies
                                                     : s->of[node].bytes < s->of[best].bytes)
            best = node;
    return best;
}

struct node_set balance_targets(const struct balance_view *view)
{
    return node_set_minus(view->nodes, view->full);
}

static struct node_set find_leaders(const struct balance_view *view)
{
    return node_set_minus(balance_targets(view), view->slow);
}

struct node_set balance_leader_region(const struct balance_view *view,
                                      const struct balance_group *g)
{
    const struct region_rule *rule = &view->regions.of_slot[g->slot];
    for (uint32_t i = 0; i < rule->leader_tier_count; i++) {
        struct node_set fit = node_set_intersect(g->holders, find_leaders(view));
        fit = node_set_minus(fit, node_set_without(view->returned, g->leader));
        if (node_set_overlaps(fit, rule->tiers[i]))
            return node_set_intersect(fit, rule->tiers[i]);
    }
    return NODE_SET_EMPTY;
}

/* Returns the nodes that may lead the group. */
static struct node_set find_group_leaders(const struct balance_view *view,
                                          const struct balance_group *g)
{
    struct node_set fit = balance_leader_region(view, g);
    if (node_set_is_empty(fit))
        fit = node_set_intersect(g->holders, find_leaders(view));
    return node_set_overlaps(fit, view->preferred_zone)
               ? node_set_intersect(fit, node_set_with(view->preferred_zone, view->preferred))
               : fit;
}

/* Returns by how much the group's excess in zones falls if its replica on `from` moves to `to`. */
static int gain_in_zones(const struct balance_view *view, const struct balance_group *g,
                         uint32_t from, uint32_t to)
{
    uint32_t replicas = node_set_count(g->holders);
    struct node_set after = node_set_toggle(g->holders, node_set_with(node_set_of(from), to));
    return (int)zone_excess(&view->zones, g->holders, replicas) -
           (int)zone_excess(&view->zones, after, replicas);
}

bool balance_may_move(const struct balance_view *view, const struct balance_group *g, uint32_t from,
                      uint32_t to)
{
    if (!node_set_has(g->holders, from) || node_set_has(g->holders, to))
        return false;
    if (!view->regions.has_regions)
        return zone_allows_move(&view->zones, g->holders, from, to);
    struct replica_goal goal = {&view->regions, &view->zones, g->slot, node_set_count(g->holders)};
    return !node_set_has(view->regions.of_slot[g->slot].banned, to) &&
           region_cost(&goal, node_set_with(node_set_without(g->holders, from), to)) <=
               region_cost(&goal, g->holders);
}

bool balance_has_room(const struct balance_view *view, const struct balance_group *g, uint32_t to)
{
    return !node_set_has(view->full, to) && view->free_bytes[to] / ROOM_PER_BYTE >= g->bytes;
}

/* ---- rules 1 and 2: slow disks and new groups ---- */

/* Returns the node in `holders` that is eligible to lead and leads the fewest groups, or 0 if none
 * is eligible. */
static uint32_t find_transfer_target(const struct cluster_load *s, struct node_set holders)
{
    struct node_set fit = node_set_intersect(holders, find_leaders(s->view));
    uint32_t target = node_set_next(fit, 0);
    for (uint32_t node = target; (node = node_set_next(fit, node));)
        target = s->of[node].leads < s->of[target].leads ? node : target;
    return target;
}

static bool relieve_slow_disk(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    for (uint32_t i = 0; i < v->n_groups; i++) {
        uint32_t from = v->groups[i].leader;
        uint32_t to =
            node_set_has(v->slow, from) ? find_transfer_target(s, v->groups[i].holders) : 0;
        if (!to)
            continue;
        *step = (struct balance_step){BALANCE_RELIEVE, i + 1, from, to};
        snprintf(
            step->text, sizeof step->text,
            "transfer the leadership of group %u from node %u to %u: the disk of node %u is slow",
            i + 1, from, to, from);
        return true;
    }
    return false;
}

/* Returns whether the groups can be divided among the nodes with no node leading far more than the
 * mean. Groups are never removed, so after nodes have left there can be, for example, five groups
 * on four nodes. One node would then have to lead two. */
static bool can_lead_evenly(uint32_t n_groups, uint32_t n_nodes)
{
    uint32_t most = (n_groups + n_nodes - 1) / n_nodes;
    return n_groups >= n_nodes && 100 * most * n_nodes <= LEADS_PERCENT_MAX * n_groups;
}

uint32_t balance_doubled(uint32_t n_groups, uint32_t needed, uint32_t max)
{
    while (n_groups && n_groups < needed && 2 * n_groups <= max)
        n_groups *= 2;
    return n_groups;
}

uint32_t balance_groups_goal(const struct balance_view *view, uint32_t needed)
{
    uint32_t max = PLACE_DATA_GROUPS_MAX;
    uint32_t goal = balance_doubled(view->n_groups - 1 - view->other_groups, needed, max);
    return goal + view->other_groups <= max ? goal : max - view->other_groups;
}

static bool lacks_groups(const struct balance_view *v)
{
    if (v->n_groups > PLACE_DATA_GROUPS_MAX)
        return false;
    return v->groups_goal ? v->n_groups - 1 - v->other_groups < v->groups_goal
                          : !can_lead_evenly(v->n_groups - 1, node_set_count(v->nodes));
}

/* Returns the node in `among` that gets a replica of a new group. It has the fewest replicas, and
 * ties are broken in one of three fixed orders, which take turns. However many groups there are,
 * a node then shares them with about six others. That is enough for a parallel repair, and few
 * pairs of nodes can stop a group by failing together. */
static uint32_t choose_founder(const struct cluster_load *s, struct node_set among)
{
    uint32_t best = 0;
    uint64_t best_rank = UINT64_MAX;
    for (uint32_t node = 0; (node = node_set_next(among, node));) {
        uint64_t copies = s->of[node].copies;
        uint64_t rank = copies << 32 | (uint32_t)hash_u64(node, copies % PLACE_REPLICAS);
        if (rank < best_rank) {
            best_rank = rank;
            best = node;
        }
    }
    return best;
}

static bool add_group(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    struct replica_goal goal = {&v->regions, &v->zones, 0, PLACE_REPLICAS};
    struct node_set holders = NODE_SET_EMPTY;
    if (node_set_count(balance_targets(v)) < PLACE_REPLICAS || !lacks_groups(v))
        return false;
    for (uint32_t i = 0; i < PLACE_REPLICAS; i++) {
        struct node_set candidates = node_set_minus(balance_targets(v), holders);
        candidates = region_best_additions(&goal, holders, candidates);
        node_set_add(&holders, v->groups_goal ? choose_founder(s, candidates)
                                              : balance_find_emptiest(s, candidates));
    }
    *step =
        (struct balance_step){.kind = BALANCE_ADD, .group = v->n_groups + 1, .holders = holders};
    snprintf(step->text, sizeof step->text, "add group %u: %u nodes share %u data groups",
             step->group, node_set_count(v->nodes), v->n_groups - 1);
    return true;
}

void balance_add_groups(struct balance_view *view)
{
    struct cluster_load s = {.view = view};
    struct balance_step step;
    balance_count(view, s.of);
    while (add_group(&s, &step)) {
        balance_apply(view, &step);
        count_group(&view->groups[step.group - 1], s.of);
    }
}

/* ---- zones ---- */

/* Looks for the replica move that takes the group's replica out of a crowded zone and leaves the
 * numbers of replicas most even. Returns whether there is one. */
static bool find_move_between_zones(const struct cluster_load *s, uint32_t group,
                                    struct balance_step *step)
{
    const struct balance_view *v = s->view;
    const struct balance_group *g = &v->groups[group - 1];
    int best_rank = INT_MIN;
    for (uint32_t from = 0; (from = node_set_next(g->holders, from));) {
        for (uint32_t to = 0;
             (to = node_set_next(node_set_minus(balance_targets(v), g->holders), to));) {
            int rank = 2 * ((int)s->of[from].copies - (int)s->of[to].copies) + (g->leader != from);
            if (rank <= best_rank || gain_in_zones(v, g, from, to) <= 0 ||
                !balance_has_room(v, g, to) || !balance_may_move(v, g, from, to))
                continue;
            best_rank = rank;
            *step = (struct balance_step){BALANCE_COPY, group, from, to};
        }
    }
    return best_rank != INT_MIN;
}

static bool spread_over_zones(const struct cluster_load *s, struct balance_step *step)
{
    for (uint32_t group = 1; group <= s->view->n_groups; group++) {
        struct node_set holders = s->view->groups[group - 1].holders;
        if (!zone_excess(&s->view->zones, holders, node_set_count(holders)) ||
            !find_move_between_zones(s, group, step))
            continue;
        snprintf(step->text, sizeof step->text,
                 "move a replica of group %u from node %u to %u: the zone of node %u holds too "
                 "many of its replicas",
                 group, step->from, step->to, step->from);
        return true;
    }
    return false;
}

/* The system group comes last, because the placement controller moves with it. */
static bool lead_from_preferred_zone(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    for (uint32_t turn = 1; turn <= v->n_groups; turn++) {
        uint32_t i = turn % v->n_groups;
        const struct balance_group *g = &v->groups[i];
        struct node_set fit = find_group_leaders(v, g);
        if (!node_set_overlaps(fit, v->preferred_zone) || node_set_has(fit, g->leader) ||
            node_set_has(fit, v->preferred) || g->demand.is_backing_off)
            continue;
        uint32_t to = find_transfer_target(s, fit);
        *step = (struct balance_step){BALANCE_ATTRACT, i + 1, g->leader, to};
        snprintf(step->text, sizeof step->text,
                 "transfer the leadership of group %u from node %u to node %u, which is in the "
                 "preferred zone",
                 i + 1, g->leader, to);
        return true;
    }
    return false;
}

/* The system group comes last, because the placement controller moves with it. */
static bool lead_from_region(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    for (uint32_t turn = 1; v->regions.has_regions && turn <= v->n_groups; turn++) {
        uint32_t i = turn % v->n_groups;
        const struct balance_group *g = &v->groups[i];
        struct node_set fit = balance_leader_region(v, g);
        if (node_set_is_empty(fit) || node_set_has(fit, g->leader) ||
            !node_set_has(g->holders, g->leader) || g->demand.is_backing_off)
            continue;
        uint32_t to = find_transfer_target(s, find_group_leaders(v, g));
        *step =
            (struct balance_step){BALANCE_ATTRACT, i + 1, g->leader, to, .follows_region = true};
        snprintf(step->text, sizeof step->text,
                 "transfer the leadership of group %u from node %u to node %u, which is in its "
                 "leader region",
                 i + 1, g->leader, to);
        return true;
    }
    return false;
}

/* ---- preparing the move of a replica ---- */

/* If the replica that is to move is the leader, replaces the step with a leadership transfer and
 * returns true. Removing a leader's replica eventually forces a transfer that aborts transactions,
 * whereas a transfer requested by the balancer never does. The only replica in the leader region
 * keeps the leadership until its successor can take it (group_reconfigure.c). */
static bool transfer_leadership_first(const struct cluster_load *s, uint32_t group, uint32_t from,
                                      struct balance_step *step)
{
    const struct balance_group *g = &s->view->groups[group - 1];
    struct node_set region = balance_leader_region(s->view, g);
    uint32_t to = find_transfer_target(
        s, node_set_without(node_set_is_empty(region) ? g->holders : region, from));
    if (g->leader != from || !to)
        return false;
    *step = (struct balance_step){BALANCE_LEAD, group, from, to, .prepares_move = true};
    snprintf(step->text, sizeof step->text,
             "transfer the leadership of group %u from node %u to %u: the leader's replica is "
             "about to move",
             group, from, to);
    return true;
}

/* ---- rule 5: moving leaderships to the preferred node or to the clients ---- */

static bool may_lead(const struct balance_view *v, const struct balance_group *g, uint32_t node)
{
    return node_set_has(find_group_leaders(v, g), node);
}

bool balance_is_pinned(const struct balance_view *v, const struct balance_group *g)
{
    return g->demand.is_resting || g->leader == v->preferred || g->leader == g->demand.majority;
}

/* Returns the node that attracts the group's leadership, or 0 if there is none. led[n] is the
 * request rate of the groups that node n leads. A node whose groups are almost idle accepts even a
 * group that exceeds the limit alone, because that group would saturate any other node too. */
static uint32_t find_attracting_node(const struct balance_view *v, const struct balance_group *g,
                                     const uint64_t *led)
{
    uint32_t node = g->demand.dominant;
    if (may_lead(v, g, v->preferred))
        return v->preferred;
    if (g->demand.is_resting || !may_lead(v, g, node))
        return 0;
    bool is_idle = led[node] <= v->node_requests_max / IDLE_PER_SATURATED;
    return is_idle || led[node] + g->demand.requests <= v->node_requests_max ? node : 0;
}

/* Chooses the busiest data group whose leadership is attracted by another node. The system group
 * comes last, because the placement controller moves with it and loses its observations. */
static bool attract_leader(const struct balance_view *v, struct balance_step *step)
{
    uint64_t led[NODE_SET_MAX + 1] = {0};
    for (uint32_t i = 1; i < v->n_groups; i++)
        led[v->groups[i].leader] += v->groups[i].demand.requests;
    for (uint32_t i = 1; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        uint32_t to = find_attracting_node(v, g, led);
        if (to && to != g->leader && !g->demand.is_backing_off &&
            (!step->kind || g->demand.requests > v->groups[step->group - 1].demand.requests))
            *step = (struct balance_step){BALANCE_ATTRACT, i + 1, g->leader, to};
    }
    const struct balance_group *system = &v->groups[0];
    uint32_t user = may_lead(v, system, v->preferred) ? v->preferred
                    : system->demand.is_resting       ? 0
                                                      : system->demand.dominant;
    if (!step->kind && user != system->leader && may_lead(v, system, user) &&
        !system->demand.is_backing_off)
        *step = (struct balance_step){BALANCE_ATTRACT, PLACE_SYSTEM_GROUP, system->leader, user};
    if (step->kind)
        snprintf(step->text, sizeof step->text,
                 "transfer the leadership of group %u from node %u to node %u, which %s",
                 step->group, step->from, step->to,
                 step->to == v->preferred ? "is the preferred leader"
                                          : "sends most of its requests");
    return step->kind != BALANCE_NONE;
}

/* ---- rule 6: evening out leaderships ---- */

/* Chooses the transfer that relieves a node with too much load of the most. */
static bool balance_led_load(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    uint64_t total = 0;
    uint64_t n_nodes = node_set_count(v->nodes);
    int64_t best_gain = (int64_t)v->load_gain_min;
    for (uint32_t i = 1; i < v->n_groups; i++)
        total += v->groups[i].load;
    for (uint32_t i = 1; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        uint64_t led = s->of[g->leader].led_load;
        if (100 * led * n_nodes <= LED_LOAD_PERCENT_MAX * total || balance_is_pinned(v, g))
            continue;
        struct node_set fit = find_group_leaders(v, g);
        for (uint32_t to = 0; (to = node_set_next(fit, to));) {
            int64_t gain = gain_of(led, s->of[to].led_load, (int64_t)g->load);
            if (gain <= best_gain || gain < (int64_t)(led / LED_LOAD_PER_GAIN))
                continue;
            best_gain = gain;
            *step = (struct balance_step){BALANCE_LEAD, i + 1, g->leader, to};
        }
    }
    if (step->kind)
        snprintf(step->text, sizeof step->text,
                 "transfer the leadership of group %u from node %u to %u: they serve %llu and %llu "
                 "requests per second",
                 step->group, step->from, step->to, (unsigned long long)s->of[step->from].led_load,
                 (unsigned long long)s->of[step->to].led_load);
    return step->kind != BALANCE_NONE;
}

/* Returns the nodes to which the group's leadership may move in order to even out the counts. */
static struct node_set find_successors(const struct cluster_load *s, const struct balance_group *g)
{
    if (balance_is_pinned(s->view, g) || g->has_ranges != s->is_for_ranges)
        return NODE_SET_EMPTY;
    struct node_set fit = find_group_leaders(s->view, g);
    for (uint32_t to = 0; g->load && (to = node_set_next(fit, to));)
        if (s->of[to].led_load + g->load > s->of[g->leader].led_load)
            node_set_remove(&fit, to);
    return fit;
}

/* Returns the group whose leadership moves from `from` to `to`. Scans run at the leader, so it is
 * the one that evens out the bytes best. If none does so noticeably, it is the smallest. */
static uint32_t choose_led_group(const struct cluster_load *s, uint32_t from, uint32_t to)
{
    const struct balance_view *v = s->view;
    uint32_t best = 0;
    int64_t best_gain = 0;
    for (uint32_t i = 1; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        if (g->leader != from || !node_set_has(find_successors(s, g), to))
            continue;
        int64_t gain = gain_of(s->of[from].led_bytes, s->of[to].led_bytes, (int64_t)g->bytes) /
                       BALANCE_GAIN_BYTES_MIN;
        if (best && (gain != best_gain ? gain < best_gain : g->bytes >= v->groups[best].bytes))
            continue;
        best = i;
        best_gain = gain;
    }
    assert(best);
    return best + 1;
}

/* Searches breadth-first for a chain of leadership transfers from the node `start` to a node that
 * leads at least two fewer groups. successors[n] is the set of nodes to which node n could transfer
 * a leadership. Returns the length of the chain and stores its last transfer in *from and *to.
 * Returns 0 if there is no such chain. */
static uint32_t find_transfer_chain(const struct cluster_load *s, const struct node_set *successors,
                                    uint32_t start, uint32_t *from, uint32_t *to)
{
    struct node_set seen = node_set_of(start), edge = seen;
    for (uint32_t length = 1; !node_set_is_empty(edge); length++) {
        struct node_set next = NODE_SET_EMPTY;
        for (*from = 0; (*from = node_set_next(edge, *from));
             next = node_set_union(next, successors[*from]))
            for (*to = 0; (*to = node_set_next(node_set_minus(successors[*from], seen), *to));)
                if (s->of[*to].leads + 2 <= s->of[start].leads)
                    return length;
        edge = node_set_minus(next, seen);
        seen = node_set_union(seen, next);
    }
    return 0;
}

/* Chooses the last transfer of the shortest chain that evens out the leaderships. Working from the
 * end ensures that no node temporarily leads more groups than it will afterwards. */
static bool balance_leaders(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    struct node_set successors[NODE_SET_MAX + 1] = {0};
    uint32_t shortest = UINT32_MAX, busiest = 0;
    uint32_t fewest = s->of[find_transfer_target(s, v->nodes)].leads;
    for (const struct balance_group *g = v->groups + 1; g < v->groups + v->n_groups; g++)
        successors[g->leader] = node_set_union(successors[g->leader], find_successors(s, g));
    for (uint32_t node = 0; shortest > 1 && (node = node_set_next(v->nodes, node));) {
        if (s->of[node].leads < fewest + 2)
            continue;
        uint32_t from = 0, to = 0, length = find_transfer_chain(s, successors, node, &from, &to);
        if (!length || length >= shortest)
            continue;
        shortest = length;
        busiest = node;
        *step = (struct balance_step){.kind = BALANCE_LEAD, .from = from, .to = to};
    }
    if (!busiest)
        return false;
    step->group = choose_led_group(s, step->from, step->to);
    snprintf(step->text, sizeof step->text,
             "transfer the leadership of group %u from node %u to %u: node %u leads %u %s "
             "groups and node %u leads %u",
             step->group, step->from, step->to, busiest, s->of[busiest].leads,
             s->is_for_ranges ? "large" : "data", step->to, s->of[step->to].leads);
    return true;
}

/* Empty groups must not make up for a node that leads none of the data. */
static bool balance_range_leaders(const struct cluster_load *all, struct balance_step *step)
{
    struct cluster_load s = *all;
    s.is_for_ranges = true;
    for (uint32_t i = 1; i < s.view->n_groups; i++)
        s.of[s.view->groups[i].leader].leads -= !s.view->groups[i].has_ranges;
    return balance_leaders(&s, step);
}

/* ---- choosing and applying a step ---- */

/* Returns whether a node leads at least two groups more than another, and one of them is pinned. */
static bool has_pinned_surplus(const struct cluster_load *s)
{
    const struct balance_view *v = s->view;
    uint32_t fewest = s->of[find_transfer_target(s, v->nodes)].leads;
    for (const struct balance_group *g = v->groups + 1; g < v->groups + v->n_groups; g++)
        if (balance_is_pinned(v, g) && s->of[g->leader].leads >= fewest + 2)
            return true;
    return false;
}

/* Returns whether the disk of `node` has room for a replica that would even out the numbers. */
static bool has_room_for_share(const struct cluster_load *s, uint32_t node)
{
    const struct balance_view *v = s->view;
    for (const struct balance_group *g = v->groups + 1; g < v->groups + v->n_groups; g++)
        for (uint32_t from = 0; (from = node_set_next(g->holders, from));)
            if (s->of[from].copies >= s->of[node].copies + 2 && !node_set_has(g->holders, node) &&
                balance_has_room(v, g, node))
                return true;
    return false;
}

static void explain_no_step(const struct cluster_load *s, struct balance_step *step)
{
    double skew = balance_skew(s->view);
    uint64_t mean;
    uint32_t heaviest = find_heaviest(s, &mean);
    uint32_t emptiest = balance_find_emptiest(s, s->view->nodes), most = 0;
    for (uint32_t node = 0; (node = node_set_next(s->view->nodes, node));)
        most = s->of[node].copies > most ? s->of[node].copies : most;
    bool are_bytes_even =
        100 * skew <= BYTES_PERCENT_MAX || s->of[heaviest].bytes - mean < BALANCE_GAIN_BYTES_MIN;
    if (has_room_for_share(s, emptiest))
        snprintf(step->text, sizeof step->text,
                 "replicas are as balanced as the sizes of the zones%s allow",
                 s->view->regions.has_regions ? " and the regions" : "");
    else if (most >= s->of[emptiest].copies + 2)
        snprintf(step->text, sizeof step->text,
                 "node %u does not have enough disk space for its share", emptiest);
    else if (are_bytes_even && has_pinned_surplus(s))
        snprintf(
            step->text, sizeof step->text,
            "replicas are balanced, and leaders stay with their clients or on the preferred node");
    else if (are_bytes_even)
        snprintf(step->text, sizeof step->text, "replicas and leaders are balanced");
    else
        snprintf(step->text, sizeof step->text,
                 "node %u holds %.2f times the average amount of data, but no move would help, "
                 "because groups move as a whole",
                 heaviest, skew);
}

void balance_next(const struct balance_view *view, struct balance_step *step)
{
    struct cluster_load s = {.view = view};
    *step = (struct balance_step){0};
    balance_count(view, s.of);
    if (relieve_slow_disk(&s, step) || lead_from_region(&s, step) || !view->is_calm)
        return;
    assert(!s.of[0].leads);
    if (!spread_over_zones(&s, step) && !add_group(&s, step) && !balance_replicas(&s, step) &&
        !lead_from_preferred_zone(&s, step) && !attract_leader(view, step) &&
        !balance_led_load(&s, step) && !balance_range_leaders(&s, step) &&
        !balance_leaders(&s, step))
        explain_no_step(&s, step);
    if (step->kind == BALANCE_COPY &&
        !transfer_leadership_first(&s, step->group, step->from, step) && step->back)
        transfer_leadership_first(&s, step->back, step->to, step);
}

static void move_replica(struct balance_view *view, struct balance_group *g, uint32_t from,
                         uint32_t to)
{
    assert(balance_may_move(view, g, from, to) && balance_has_room(view, g, to));
    view->free_bytes[from] += g->bytes;
    view->free_bytes[to] -= g->bytes;
    g->holders = node_set_toggle(g->holders, node_set_with(node_set_of(from), to));
    if (g->leader == from)
        g->leader = to;
}

void balance_apply(struct balance_view *view, const struct balance_step *step)
{
    struct balance_group *g = &view->groups[step->group - 1];
    assert(step->kind && step->group);
    if (step->kind == BALANCE_ADD) {
        *g = (struct balance_group){step->holders, node_set_next(step->holders, 0)};
        view->n_groups++;
    } else if (step->kind == BALANCE_COPY) {
        move_replica(view, g, step->from, step->to);
        if (step->back)
            move_replica(view, &view->groups[step->back - 1], step->to, step->from);
    } else {
        g->leader = step->to;
    }
}
