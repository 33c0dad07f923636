/* balance.c: the rebalancing rules for replicas and leaders. The rule numbers refer to balance.h.
 */
#include "storage/placement/balance.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define SKEW_MAX 1.1
enum {
    GAIN_PER_MEAN = 20,
    ROOM_PER_BYTE = 2,
    IDLE_PER_SATURATED = 100,
    LEADS_PERCENT_MAX =
        120 /* The most leaderships that a node should need to have, as a percentage of the mean. */
};

struct cluster_load {
    const struct balance_view *view;
    struct balance_share of[NODE_SET_MAX + 1];
};

void balance_count(const struct balance_view *view, struct balance_share *shares)
{
    memset(shares, 0, (NODE_SET_MAX + 1) * sizeof *shares);
    for (const struct balance_group *g = view->groups + 1; g < view->groups + view->n_groups; g++) {
        shares[g->leader].leads++;
        for (uint32_t node = 0; (node = node_set_next(g->holders, node));) {
            shares[node].copies++;
            shares[node].bytes += g->bytes;
        }
    }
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

/* Returns the node in `among` with the fewest replicas, breaking ties by fewest bytes. Returns 0 if
 * the set is empty. */
static uint32_t find_emptiest(const struct cluster_load *s, struct node_set among)
{
    uint32_t best = node_set_next(among, 0);
    for (uint32_t node = best; (node = node_set_next(among, node));)
        if (s->of[node].copies != s->of[best].copies ? s->of[node].copies < s->of[best].copies
                                                     : s->of[node].bytes < s->of[best].bytes)
            best = node;
    return best;
}

static struct node_set find_replica_targets(const struct balance_view *view)
{
    return node_set_minus(view->nodes, view->full);
}

static struct node_set find_leaders(const struct balance_view *view)
{
    return node_set_minus(find_replica_targets(view), view->slow);
}

/* Returns the nodes that may lead the group. */
static struct node_set find_group_leaders(const struct balance_view *view,
                                          const struct balance_group *g)
{
    struct node_set fit = node_set_intersect(g->holders, find_leaders(view));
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

static bool may_move(const struct balance_view *view, const struct balance_group *g, uint32_t from,
                     uint32_t to)
{
    return node_set_has(g->holders, from) && !node_set_has(g->holders, to) &&
           gain_in_zones(view, g, from, to) >= 0;
}

static bool has_room(const struct balance_view *view, const struct balance_group *g, uint32_t to)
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
        uint32_t from = v->groups[i].leader, to = find_transfer_target(s, v->groups[i].holders);
        if (!to || !node_set_has(v->slow, from))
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

static bool add_group(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    struct node_set holders = NODE_SET_EMPTY;
    if (node_set_count(find_replica_targets(v)) < PLACE_REPLICAS ||
        can_lead_evenly(v->n_groups - 1, node_set_count(v->nodes)))
        return false;
    for (uint32_t i = 0; i < PLACE_REPLICAS; i++) {
        struct node_set candidates = node_set_minus(find_replica_targets(v), holders);
        candidates = zone_best_additions(&v->zones, holders, candidates, PLACE_REPLICAS);
        node_set_add(&holders, find_emptiest(s, candidates));
    }
    *step =
        (struct balance_step){.kind = BALANCE_ADD, .group = v->n_groups + 1, .holders = holders};
    snprintf(step->text, sizeof step->text, "add group %u: %u nodes share %u data groups",
             step->group, node_set_count(v->nodes), v->n_groups - 1);
    return true;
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
             (to = node_set_next(node_set_minus(find_replica_targets(v), g->holders), to));) {
            int rank = 2 * ((int)s->of[from].copies - (int)s->of[to].copies) + (g->leader != from);
            if (rank <= best_rank || gain_in_zones(v, g, from, to) <= 0 || !has_room(v, g, to))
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

static bool lead_from_preferred_zone(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    for (uint32_t i = 1; i < v->n_groups; i++) {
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

/* ---- rules 3 and 4: moving replicas ---- */

/* Returns how much the larger of the two nodes' data sizes shrinks if `bytes` bytes move from
 * `from` to `to`. */
static int64_t gain_of(const struct cluster_load *s, uint32_t from, uint32_t to, int64_t bytes)
{
    int64_t giver = (int64_t)s->of[from].bytes, taker = (int64_t)s->of[to].bytes;
    return (giver > taker ? giver : taker) -
           (giver - bytes > taker + bytes ? giver - bytes : taker + bytes);
}

/* Looks for a replica to move to the node `to`, and returns whether it found one. It prefers the
 * source node with the most replicas, and then a replica that is not the leader, because moving a
 * leader takes an extra step. */
static bool find_replica_to_move(const struct cluster_load *s, uint32_t to,
                                 struct balance_step *step)
{
    const struct balance_view *v = s->view;
    uint32_t best_rank = 0;
    int64_t best_gain = 0;
    for (uint32_t i = 1; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        for (uint32_t from = 0; (from = node_set_next(g->holders, from));) {
            uint32_t rank = 2 * s->of[from].copies + (g->leader != from);
            int64_t gain = gain_of(s, from, to, (int64_t)g->bytes);
            if (!may_move(v, g, from, to) || !has_room(v, g, to) ||
                s->of[from].copies < s->of[to].copies + 2 || rank < best_rank ||
                (rank == best_rank && gain <= best_gain))
                continue;
            best_rank = rank;
            best_gain = gain;
            *step = (struct balance_step){BALANCE_COPY, i + 1, from, to};
        }
    }
    if (best_rank)
        snprintf(step->text, sizeof step->text,
                 "move a replica of group %u from node %u to %u: they hold %u and %u replicas",
                 step->group, step->from, to, s->of[step->from].copies, s->of[to].copies);
    return best_rank != 0;
}

static bool balance_replicas(const struct cluster_load *s, struct balance_step *step)
{
    struct node_set takers = find_replica_targets(s->view);
    for (uint32_t to; (to = find_emptiest(s, takers)); node_set_remove(&takers, to))
        if (find_replica_to_move(s, to, step))
            return true;
    return false;
}

/* Evaluates moving the replica of group i + 1 from `from` to `to`, and updates *step if that beats
 * *best_gain. The replica may move alone if the replica counts stay equally even. Otherwise it is
 * swapped with a replica of another group. */
static void weigh_exchanges(const struct cluster_load *s, uint32_t i, uint32_t from, uint32_t to,
                            int64_t *best_gain, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    for (uint32_t k = 0; k < v->n_groups; k++) {
        const struct balance_group *back = &v->groups[k];
        if (k ? !may_move(v, back, to, from) || back->has_moved || !has_room(v, back, from)
              : s->of[from].copies <= s->of[to].copies)
            continue;
        int64_t gain =
            gain_of(s, from, to, (int64_t)v->groups[i].bytes - (k ? (int64_t)back->bytes : 0));
        if (gain <= *best_gain)
            continue;
        *best_gain = gain;
        *step = (struct balance_step){BALANCE_COPY, i + 1, from, to, .back = k ? k + 1 : 0};
    }
}

static bool balance_bytes(const struct cluster_load *s, struct balance_step *step)
{
    const struct balance_view *v = s->view;
    uint64_t mean;
    uint32_t from = find_heaviest(s, &mean);
    int64_t gain = (int64_t)(mean / GAIN_PER_MEAN);
    char back[40] = "";
    if ((double)s->of[from].bytes <= SKEW_MAX * (double)mean)
        return false;
    gain = gain > BALANCE_GAIN_BYTES_MIN ? gain : BALANCE_GAIN_BYTES_MIN;
    for (uint32_t i = 1; i < v->n_groups; i++)
        for (uint32_t to = 0; (to = node_set_next(find_replica_targets(v), to));)
            if (may_move(v, &v->groups[i], from, to) && !v->groups[i].has_moved &&
                has_room(v, &v->groups[i], to))
                weigh_exchanges(s, i, from, to, &gain, step);
    if (!step->kind)
        return false;
    if (step->back)
        snprintf(back, sizeof back, ", in exchange for group %u", step->back);
    snprintf(step->text, sizeof step->text,
             "move a replica of group %u from node %u to %u%s: node %u holds %.2f times the "
             "average amount of data",
             step->group, from, step->to, back, from, balance_skew(v));
    return true;
}

/* If the replica that is to move is the leader, replaces the step with a leadership transfer and
 * returns true. Removing a leader's replica eventually forces a transfer that aborts transactions,
 * whereas a transfer requested by the balancer never does. */
static bool transfer_leadership_first(const struct cluster_load *s, uint32_t group, uint32_t from,
                                      struct balance_step *step)
{
    const struct balance_group *g = &s->view->groups[group - 1];
    uint32_t to = find_transfer_target(s, node_set_without(g->holders, from));
    if (g->leader != from || !to)
        return false;
    *step = (struct balance_step){BALANCE_LEAD, group, from, to};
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

/* Returns whether the group's leader must not be moved merely to even out the counts. */
static bool is_pinned(const struct balance_view *v, const struct balance_group *g)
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
    uint32_t user = system->demand.dominant;
    bool moves_system = !step->kind && user != system->leader && may_lead(v, system, user) &&
                        !system->demand.is_resting && !system->demand.is_backing_off;
    if (moves_system)
        *step = (struct balance_step){BALANCE_ATTRACT, PLACE_SYSTEM_GROUP, system->leader, user};
    if (step->kind)
        snprintf(step->text, sizeof step->text,
                 "transfer the leadership of group %u from node %u to node %u, which %s",
                 step->group, step->from, step->to,
                 step->to == v->preferred && !moves_system ? "is the preferred leader"
                                                           : "sends most of its requests");
    return step->kind != BALANCE_NONE;
}

/* ---- rule 6: evening out leaderships ---- */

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
    for (uint32_t i = 1; i < v->n_groups; i++)
        if (!is_pinned(v, &v->groups[i]))
            successors[v->groups[i].leader] = node_set_union(successors[v->groups[i].leader],
                                                             find_group_leaders(v, &v->groups[i]));
    for (uint32_t node = 0; (node = node_set_next(v->nodes, node));) {
        uint32_t from, to, length = find_transfer_chain(s, successors, node, &from, &to);
        if (!length || length >= shortest)
            continue;
        shortest = length;
        busiest = node;
        *step = (struct balance_step){.kind = BALANCE_LEAD, .from = from, .to = to};
    }
    for (uint32_t i = 1; busiest && i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        if (g->leader == step->from && may_lead(v, g, step->to) && !is_pinned(v, g) &&
            (!step->group || g->bytes < v->groups[step->group - 1].bytes))
            step->group = i + 1;
    }
    if (busiest)
        snprintf(step->text, sizeof step->text,
                 "transfer the leadership of group %u from node %u to %u: node %u leads %u data "
                 "groups and node %u leads %u",
                 step->group, step->from, step->to, busiest, s->of[busiest].leads, step->to,
                 s->of[step->to].leads);
    return busiest != 0;
}

/* ---- choosing and applying a step ---- */

/* Returns whether a node leads at least two groups more than another, and one of them is pinned. */
static bool has_pinned_surplus(const struct cluster_load *s)
{
    const struct balance_view *v = s->view;
    uint32_t fewest = s->of[find_transfer_target(s, v->nodes)].leads;
    for (const struct balance_group *g = v->groups + 1; g < v->groups + v->n_groups; g++)
        if (is_pinned(v, g) && s->of[g->leader].leads >= fewest + 2)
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
                has_room(v, g, node))
                return true;
    return false;
}

static void explain_no_step(const struct cluster_load *s, struct balance_step *step)
{
    double skew = balance_skew(s->view);
    uint64_t mean;
    uint32_t heaviest = find_heaviest(s, &mean);
    uint32_t emptiest = find_emptiest(s, s->view->nodes), most = 0;
    for (uint32_t node = 0; (node = node_set_next(s->view->nodes, node));)
        most = s->of[node].copies > most ? s->of[node].copies : most;
    bool are_bytes_even = skew <= SKEW_MAX || s->of[heaviest].bytes - mean < BALANCE_GAIN_BYTES_MIN;
    if (has_room_for_share(s, emptiest))
        snprintf(step->text, sizeof step->text,
                 "replicas are as balanced as the sizes of the zones allow");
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
                 "because groups move as a whole. Give the largest tables more tablets",
                 heaviest, skew);
}

void balance_next(const struct balance_view *view, struct balance_step *step)
{
    struct cluster_load s = {.view = view};
    *step = (struct balance_step){0};
    balance_count(view, s.of);
    if (relieve_slow_disk(&s, step) || !view->is_calm)
        return;
    assert(!s.of[0].leads);
    if (!spread_over_zones(&s, step) && !add_group(&s, step) && !balance_replicas(&s, step) &&
        !balance_bytes(&s, step) && !lead_from_preferred_zone(&s, step) &&
        !attract_leader(view, step) && !balance_leaders(&s, step))
        explain_no_step(&s, step);
    if (step->kind == BALANCE_COPY &&
        !transfer_leadership_first(&s, step->group, step->from, step) && step->back)
        transfer_leadership_first(&s, step->back, step->to, step);
}

static void move_replica(struct balance_view *view, struct balance_group *g, uint32_t from,
                         uint32_t to)
{
    assert(may_move(view, g, from, to) && has_room(view, g, to));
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
