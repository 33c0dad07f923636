/* membership_plan.c: the automatic steps and administrative commands that change the cluster
 * membership. */
#include "storage/placement/membership_plan.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/placement/node_number.h"
#include "storage/placement/quorum_check.h"
#include "storage/placement/recovery_plan.h"
#include "storage/placement/region_plan.h"
#include "storage/placement/vote_plan.h"
#include "storage/tablet/store.h"
#include "storage/tablet/zone_map.h"

__attribute__((format(printf, 2, 3))) static void append_text(struct admin_result *out,
                                                              const char *format, ...)
{
    size_t len = strlen(out->text);
    va_list args;
    va_start(args, format);
    vsnprintf(out->text + len, sizeof out->text - len, format, args);
    va_end(args);
}

void membership_init_record(struct store_identity *id)
{
    if (id->roster.version)
        return;
    struct store_group_config *groups = mem_zalloc(1 + id->n_data_groups, sizeof *groups);
    place_groups(id->n_nodes, id->n_data_groups, groups);
    id->roster.spare = node_set_minus(store_identity_serving(id), store_identity_counted(id));
    id->roster.n_founders = id->n_nodes;
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        id->roster.holders[i] = place_nodes_of(&groups[i]);
    free(groups);
}

static uint32_t count_copies(const struct store_identity *id, uint32_t node)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        n += node_set_has(id->roster.holders[i], node);
    return n;
}

/* Returns whether a majority of each group's assigned nodes report that their replicas are in
 * place. One node's report is not enough, because that node may have missed a change that has since
 * been reverted. */
static bool is_settled(const struct store_identity *id, const struct cluster_observation *sight)
{
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        if (!node_set_is_majority(sight->in_place, id->roster.holders[i]))
            return false;
    return true;
}

/* The same for the groups from `first` on. It ignores those of tablespaces that are down with their
 * regions. */
static bool is_settled_where_up(const struct store_identity *id,
                                const struct cluster_observation *sight, uint32_t first)
{
    for (uint32_t i = first - 1; i <= id->n_data_groups; i++) {
        bool is_down = id->roster.tablespaces.slot_of[i + 1] &&
                       !node_set_is_majority(sight->alive, id->roster.holders[i]);
        if (!is_down && !node_set_is_majority(sight->in_place, id->roster.holders[i]))
            return false;
    }
    return true;
}

/* ---- automatic steps ---- */

static bool spreads_only_three(const struct zone_map *map, struct node_set nodes)
{
    return zone_can_spread(map, nodes, PLACE_REPLICAS) &&
           !zone_can_spread(map, nodes, PLACE_REPLICAS_MAX);
}

uint32_t membership_wanted_replicas(const struct store_identity *id, uint32_t group)
{
    struct zone_map zones;
    struct node_set staying = store_identity_staying(id);
    uint32_t factor = store_identity_replication_factor(id);
    if (group != PLACE_SYSTEM_GROUP)
        return factor;
    /* A node that is joining has yet to record its region, and must not pass for a new one. */
    struct node_set labeled = region_find_labeled(id);
    if (!node_set_is_empty(labeled))
        staying = node_set_minus(staying, node_set_minus(id->roster.aside, labeled));
    if (node_set_count(staying) < PLACE_REPLICAS_MAX)
        return factor;
    region_map_init(&zones, id);
    if (region_has_several(id) && spreads_only_three(&zones, staying))
        return factor;
    zone_map_init(&zones, id);
    return spreads_only_three(&zones, staying) ? factor : PLACE_REPLICAS_MAX;
}

/* The inputs for choosing the nodes of one group. */
struct replica_choice {
    const struct store_identity *id;
    const struct cluster_observation *sight;
    struct replica_goal goal;
};

/* Returns the node of `among` that joins the replicas on `holders` best: it has the lowest cost
 * (region_rules.h), and then the fewest replicas. Returns 0 if none is allowed. */
static uint32_t choose_among(const struct replica_choice *c, struct node_set holders,
                             struct node_set among)
{
    struct node_set fit = region_best_additions(&c->goal, holders, node_set_minus(among, holders));
    uint32_t best = 0;
    for (uint32_t node = 0; (node = node_set_next(fit, node));)
        if (!best || count_copies(c->id, node) < count_copies(c->id, best))
            best = node;
    return best;
}

/* Returns the nodes that could take a replica of a group that is now on `holders`. */
static struct node_set find_takers(const struct store_identity *id,
                                   const struct cluster_observation *sight, struct node_set holders)
{
    struct node_set unfit = node_set_union(sight->full, id->roster.recovery.unaware);
    return node_set_minus(node_set_intersect(store_identity_staying(id), sight->alive),
                          node_set_union(unfit, holders));
}

/* Reduces a group to the wanted number of replicas, all of which are complete and on live nodes
 * that stay. Returns false if there are not enough of those, or if a node that is only behind or
 * briefly down would spread the group better over the zones. */
static bool drop_replicas(const struct replica_choice *c, uint32_t group, struct node_set *holders,
                          struct admin_result *out)
{
    struct node_set keepers = node_set_intersect(
                        node_set_intersect(*holders, store_identity_staying(c->id)),
                        c->sight->in_place),
                    kept = NODE_SET_EMPTY;
    keepers = node_set_minus(keepers, c->goal.rules->of_slot[c->goal.slot].banned);
    if (node_set_count(keepers) < c->goal.replicas)
        return false;
    while (node_set_count(kept) < c->goal.replicas)
        node_set_add(&kept, choose_among(c, kept, keepers));
    struct node_set lasting =
        node_set_minus(node_set_intersect(*holders, store_identity_staying(c->id)), c->sight->dead);
    if (zone_excess(c->goal.zones, kept, c->goal.replicas) &&
        zone_can_spread(c->goal.zones, lasting, c->goal.replicas))
        return false;
    if (c->goal.rules->has_regions &&
        region_cost(&c->goal, kept) > region_lowest_cost(&c->goal, lasting))
        return false;
    *holders = kept;
    append_text(out, "%sreducing group %u to %u replicas", out->changed ? "; " : "", group,
                c->goal.replicas);
    return true;
}

/* Replaces a replica on a dead or leaving node, or else adds missing replicas. */
static bool add_replicas(const struct replica_choice *c, uint32_t group, struct node_set *holders,
                         struct admin_result *out)
{
    struct node_set unwanted =
        node_set_intersect(*holders, node_set_union(c->id->roster.leaving, c->sight->dead));
    struct node_set silent = node_set_minus(unwanted, c->sight->alive),
                    takers = find_takers(c->id, c->sight, *holders);
    uint32_t from = node_set_next(node_set_is_empty(silent) ? unwanted : silent, 0);
    if (!from && node_set_count(*holders) >= c->goal.replicas)
        return false;
    uint32_t to = choose_among(c, node_set_minus(*holders, unwanted), takers);
    /* An odd number of replicas grows by two at once, because an even number tolerates no more
     * failures and needs a larger majority. */
    bool needs_two = !from && node_set_count(*holders) % 2 == 1;
    uint32_t also = needs_two ? choose_among(c, node_set_with(*holders, to), takers) : 0;
    if (!to || (needs_two && !also))
        return false;
    *holders = node_set_with(node_set_with(node_set_without(*holders, from), to), also);
    append_text(out, "%smoving group %u to node %u", out->changed ? "; " : "", group, to);
    if (also)
        append_text(out, " and %u", also);
    if (from)
        append_text(out, ", because node %u %s", from,
                    node_set_has(c->id->roster.leaving, from) ? "is leaving" : "is dead");
    return true;
}

static void reassign_replicas(struct store_identity *id, const struct cluster_observation *sight,
                              struct admin_result *out)
{
    struct zone_map zones;
    struct region_rules *rules = mem_alloc(sizeof *rules);
    zone_map_init(&zones, id);
    region_rules_init(rules, id, &sight->preferred_regions);
    for (uint32_t group = 1; group <= 1 + id->n_data_groups; group++) {
        struct replica_choice c = {id,
                                   sight,
                                   {rules, &zones, id->roster.tablespaces.slot_of[group],
                                    membership_wanted_replicas(id, group)}};
        struct node_set *holders = &id->roster.holders[group - 1];
        if (id->roster.recovery.phases[group] != RECOVERY_NONE)
            continue;
        /* A tablespace may be down with its region. Its groups could not move until that returns.
         */
        if (c.goal.slot && !node_set_is_majority(sight->alive, *holders))
            continue;
        if ((node_set_count(*holders) > c.goal.replicas &&
             drop_replicas(&c, group, holders, out)) ||
            add_replicas(&c, group, holders, out))
            out->changed = true;
    }
    free(rules);
}

enum node_state { INACTIVE, SPARE, VOTING, GONE };

/* Moves the lowest-numbered node in `nodes` to the state `to`. Returns false if the set is empty.
 */
static bool set_node_state(struct store_identity *id, struct node_set nodes, enum node_state to,
                           struct admin_result *out)
{
    static const char *const words[] = {[INACTIVE] =
                                            "is inactive: its replicas have moved to other nodes",
                                        [SPARE] = "is a spare node: it serves but does not vote",
                                        [VOTING] = "is a voting node: it has all its replicas",
                                        [GONE] = "has left"};
    struct store_roster *r = &id->roster;
    uint32_t node = node_set_next(nodes, 0);
    if (node && to == GONE)
        id->nodes[node - 1].removed_version = r->version + 1;
    node_set_remove(&r->aside, node);
    node_set_remove(&r->spare, node);
    if (to != VOTING)
        node_set_add(to == INACTIVE ? &r->aside : to == SPARE ? &r->spare : &r->gone, node);
    r->leaving = node_set_minus(r->leaving, r->gone);
    if (node)
        append_text(out, "node %u %s", node, words[to]);
    return node != 0;
}

/* Takes a step toward changing the vote of a node in `due`. Returns false if there is none yet. */
static bool change_vote(struct store_identity *id, const struct vote_plan *plan,
                        struct node_set due, struct admin_result *out)
{
    uint32_t node = vote_plan_choose(plan, due);
    if (!node)
        return false;

    if (node == plan->temporary_voter) {
        node_set_remove(&id->roster.spare, node);
        append_text(out, "node %u votes while other votes change", node);
        return true;
    }

    enum node_state without_vote = node_set_has(plan->departing, node) ? INACTIVE : SPARE;
    return set_node_state(id, node_set_of(node),
                          node_set_has(plan->voters, node) ? without_vote : VOTING, out);
}

/* Returns whether a node that seems alive may have failed together with its zone or region. */
static bool may_miss_failures(const struct vote_plan *plan, const struct cluster_observation *sight)
{
    for (uint32_t node = 0; sight->lost_lately && (node = node_set_next(sight->alive, node));)
        if (!node_set_is_subset(plan->regions.others[node], sight->alive))
            return true;
    return false;
}

/* Takes every node that does not vote, and is not about to, one step further in or out of the
 * cluster. No majority changes, so these steps can share a record (membership.md, M2). */
static bool update_spare_nodes(struct store_identity *id, const struct cluster_observation *sight,
                               struct admin_result *out)
{
    const struct store_roster *r = &id->roster;
    struct node_set going = is_settled(id, sight)
                                ? node_set_minus(r->leaving, store_identity_holding(id))
                                : NODE_SET_EMPTY;
    const struct node_set next[] = {
        [INACTIVE] = node_set_intersect(going, r->spare),
        [SPARE] = node_set_minus(node_set_intersect(sight->in_place, r->aside), r->leaving),
        [GONE] = node_set_intersect(going, r->aside)};
    bool changed = false;
    for (enum node_state to = INACTIVE; to <= GONE; to++) {
        for (uint32_t node = 0; (node = node_set_next(next[to], node));) {
            append_text(out, "%s", changed ? "; " : "");
            changed = set_node_state(id, node_set_of(node), to, out);
        }
    }
    return changed;
}

/* Changes the vote of at most one node, with the goal that exactly the nodes with replicas vote.
 * The nodes then have a quorum whenever the Raft groups do. zone_wanted_voters has the exception.
 *
 * An unresponsive node stops voting before its replacement starts, and a live node stops
 * afterwards. Neither order makes a quorum harder to reach, and once a replacement reports `ready`,
 * the cluster tolerates the loss of another disk.
 */
static bool follow_vote_plan(struct store_identity *id, const struct cluster_observation *sight,
                             const struct vote_plan *plan, struct admin_result *out)
{
    struct node_set needless = plan->needless;
    if (!node_set_is_subset(needless, sight->alive))
        return is_settled_where_up(id, sight, PLACE_SYSTEM_GROUP) &&
               change_vote(id, plan, node_set_minus(needless, sight->alive), out);
    if (may_miss_failures(plan, sight))
        return false;

    struct node_set ready =
        node_set_minus(node_set_intersect(sight->in_place, plan->wanted), plan->voters);
    if (change_vote(id, plan, ready, out))
        return true;
    return update_spare_nodes(id, sight, out) ||
           (is_settled(id, sight) && change_vote(id, plan, needless, out));
}

static bool update_voting_nodes(struct store_identity *id, const struct cluster_observation *sight,
                                struct admin_result *out)
{
    struct vote_plan *plan = mem_alloc(sizeof *plan);
    vote_plan_init(plan, id, sight->alive);
    bool changed = follow_vote_plan(id, sight, plan, out);
    free(plan);
    return changed;
}

static bool open_groups(struct store_identity *id, const struct cluster_observation *sight,
                        struct admin_result *out)
{
    uint32_t first_closed = PLACE_DATA_GROUP_FIRST + id->n_data_groups - id->roster.n_closed;
    if (!id->roster.n_closed || !is_settled_where_up(id, sight, first_closed))
        return false;
    id->roster.n_closed = 0;
    append_text(out, "%u data groups accept tablets", id->n_data_groups);
    return true;
}

void membership_rebalance(struct store_identity *id, const struct balance_step *step,
                          struct admin_result *out)
{
    struct store_roster *r = &id->roster;
    struct node_set ends = node_set_with(node_set_of(step->from), step->to);
    membership_init_record(id);
    if (step->kind == BALANCE_ADD) {
        assert(step->group == id->n_data_groups + 2);
        assert(node_set_count(step->holders) == PLACE_REPLICAS);
        r->holders[++id->n_data_groups] = r->born[r->n_added++] = step->holders;
        r->n_closed++;
    } else {
        assert(node_set_count(node_set_intersect(r->holders[step->group - 1], ends)) == 1);
        assert(!step->back ||
               node_set_count(node_set_intersect(r->holders[step->back - 1], ends)) == 1);
        r->holders[step->group - 1] = node_set_toggle(r->holders[step->group - 1], ends);
        if (step->back)
            r->holders[step->back - 1] = node_set_toggle(r->holders[step->back - 1], ends);
    }
    r->version++;
    *out = (struct admin_result){.changed = true};
    append_text(out, "%s", step->text);
}

void membership_next_step(struct store_identity *id, const struct cluster_observation *sight,
                          struct admin_result *out)
{
    assert(!node_set_overlaps(sight->dead, node_set_union(sight->alive, id->roster.gone)) &&
           node_set_is_subset(sight->in_place, sight->alive));
    *out = (struct admin_result){0};
    membership_init_record(id);
    reassign_replicas(id, sight, out);
    if (!out->changed)
        out->changed = recovery_plan_next_step(id, sight, out);
    if (!out->changed)
        out->changed = region_plan_next_step(id, sight, out);
    if (!out->changed && sight->has_propagated && id->roster.version)
        out->changed = open_groups(id, sight, out) || update_voting_nodes(id, sight, out);
    id->roster.version += out->changed;
}

/* ---- administrative commands ---- */

/* Returns whether the last several new nodes all joined from this address. A container without a
 * persistent volume behaves like this, and would use up all node IDs within a minute. */
static bool keeps_joining(const struct store_identity *id, const char *address)
{
    enum { IN_A_ROW = 5 };
    uint32_t n = 0, other = 0;
    struct node_set same = NODE_SET_EMPTY;
    for (uint32_t node = 1; node <= id->n_nodes; node++) {
        bool is_founder = node <= id->roster.n_founders && !id->nodes[node - 1].generation;
        if (!is_founder && strcmp(id->nodes[node - 1].rpc, address) == 0)
            node_set_add(&same, node);
        else if (!other || node_joined_before(id, other, node))
            other = node;
    }
    for (uint32_t node = 0; (node = node_set_next(same, node));)
        n += !other || node_joined_before(id, other, node);
    return n >= IN_A_ROW;
}

/* Adds a joining node to the membership. A node with an empty data directory at a known address
 * gets a new node ID, and the old ID is marked as leaving. The node has lost its Raft votes, so it
 * must never vote under the old ID. */
static int admit(struct store_identity *id, const struct cluster_observation *sight,
                 const struct admin_command *order, struct admin_result *out, struct err *err)
{
    struct node_set known = store_identity_known(id), before = NODE_SET_EMPTY;
    out->done = true;
    for (uint32_t node = 0; (node = node_set_next(known, node));) {
        if (strcmp(id->nodes[node - 1].rpc, order->node.rpc) != 0)
            continue;
        out->node = node;
        if (id->nodes[node - 1].nonce == order->node.nonce)
            return 0;
        node_set_add(&before, node);
    }
    uint32_t number;
    if (node_number_choose(id, &number, err))
        return err->code;
    if (sight->joined_lately && keeps_joining(id, order->node.rpc))
        return err_set(
            err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "this node has rejoined with an empty store too often and can join only once every ten "
            "minutes: check that its --store directory is on persistent storage");
    /* The only node of a single-node cluster has not needed an address until now, so record the one
     * at which the new node reached it. */
    if (node_set_count(known) == 1) {
        memcpy(id->nodes[node_set_next(known, 0) - 1].rpc, order->dialled, STORE_ADDRESS_MAX);
        before = NODE_SET_EMPTY;
    }
    append_text(out, "node %u joins at %s", number, order->node.rpc);
    if (!node_set_is_empty(before))
        append_text(out, ", replacing node %u", out->node);
    node_number_assign(id, number, &order->node);
    out->node = number;
    id->roster.leaving = node_set_union(id->roster.leaving, before);
    out->changed = true;
    return 0;
}

/* Marks a node as drained, so that it gives up its leaderships and can be stopped. Fails unless the
 * cluster and every Raft group keep a quorum without it. */
static int drain(struct store_identity *id, const struct cluster_observation *sight,
                 struct admin_result *out, struct err *err)
{
    uint32_t node = out->node;
    if (!node_set_has(sight->alive, node))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u is down", node);
    if (quorum_check_drain(id, sight, node, err))
        return err->code;
    out->changed = id->nodes[node - 1].drained_epoch != sight->epochs[node];
    id->nodes[node - 1].drained_epoch = sight->epochs[node];

    bool leads_nothing =
        !out->changed && !node_set_has(sight->leading, node) && is_settled(id, sight);
    out->done = leads_nothing && !node_set_has(sight->working, node);
    if (out->done)
        append_text(out, "node %u leads nothing and may be stopped", node);
    else if (leads_nothing)
        append_text(out,
                    "draining node %u: waiting for its scheduled jobs, which cron.job_run_details "
                    "lists as running",
                    node);
    else
        append_text(out,
                    "draining node %u: its leaderships move to other nodes once no replicas are "
                    "being moved",
                    node);
    return 0;
}

/* Handles a decommission that would leave fewer than three nodes, so that no node could take over
 * the replicas. It either fails or reduces the number of replicas. */
static int reduce_replication(struct store_identity *id, uint32_t node, struct err *err)
{
    struct node_set rest = node_set_without(store_identity_staying(id), node),
                    counted = store_identity_counted(id);
    if (id->roster.replication_factor && node_set_count(rest) < id->roster.replication_factor) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "no node can take over the replicas of node %u: only %u would remain, and the "
                "replication factor is %u",
                node, node_set_count(rest), id->roster.replication_factor);
        return err_hint(err, "First start another node with --join, or run: cairnctl replication "
                             "set 3");
    }
    if (node_set_count(rest) >= PLACE_REPLICAS)
        return 0;
    /* The number of replicas may be reduced only while a single-node cluster is still growing to
     * three. */
    bool has_three = node_set_count(id->roster.holders[0]) >= PLACE_REPLICAS &&
                     (node_set_count(counted) > 1 || !node_set_overlaps(counted, rest));
    if (has_three || !node_set_overlaps(rest, store_identity_serving(id))) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "no node can take over the replicas of node %u: only %u would remain", node,
                node_set_count(rest));
        return err_hint(err, "First start another node with --join, or recommission one that is "
                             "leaving.");
    }
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        if (node_set_overlaps(node_set_intersect(id->roster.holders[i], rest), counted))
            id->roster.holders[i] =
                node_set_intersect(id->roster.holders[i], node_set_intersect(rest, counted));
    return 0;
}

static void describe_leaving(const struct store_identity *id,
                             const struct cluster_observation *sight, struct admin_result *out)
{
    struct node_set awaited = NODE_SET_EMPTY;
    append_text(out, "removing node %u: ", out->node);
    for (uint32_t i = 0; i <= id->n_data_groups; i++) {
        struct node_set holders = id->roster.holders[i];
        awaited = node_set_union(
            awaited, node_set_without(node_set_minus(holders, sight->alive), out->node));
        if (!node_set_has(holders, out->node) ||
            !node_set_is_subset(find_takers(id, sight, holders), region_find_banned(id, i + 1)) ||
            node_set_count(node_set_intersect(holders, store_identity_staying(id))) >=
                membership_wanted_replicas(id, i + 1))
            continue;
        append_text(
            out,
            "no other node can take over its replica of group %u; start a new node with --join%s",
            i + 1, node_set_is_empty(region_find_banned(id, i + 1)) ? "" : " in its region");
        return;
    }
    if (!count_copies(id, out->node) && !node_set_has(store_identity_counted(id), out->node))
        append_text(out, "its replicas have moved, and the other nodes are being notified");
    else if (!node_set_is_empty(awaited))
        append_text(out, "its replicas are being rebuilt, but node %u is down",
                    node_set_next(awaited, 0));
    else
        append_text(out, "moving its replicas and leaderships to other nodes");
}

static int mark_leaving(struct store_identity *id, const struct cluster_observation *sight,
                        uint8_t verb, struct admin_result *out, struct err *err)
{
    out->changed = !node_set_has(id->roster.leaving, out->node);
    if (out->changed && verb == ADMIN_REPLACE && node_set_has(sight->alive, out->node)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u is up", out->node);
        return err_hint(err, "Only a dead node can be replaced. Decommission this node instead.");
    }
    int rc =
        out->changed && verb == ADMIN_DECOMMISSION ? reduce_replication(id, out->node, err) : 0;
    if (!rc && out->changed && verb == ADMIN_DECOMMISSION)
        rc = region_plan_check_change(id, node_set_without(store_identity_staying(id), out->node),
                                      store_identity_replication_factor(id), "without this node",
                                      err);
    if (!rc && out->changed && node_set_has(sight->alive, out->node))
        rc = quorum_check_decommission(id, sight, out->node, err);
    node_set_add(&id->roster.leaving, out->node);
    describe_leaving(id, sight, out);
    if (quorum_needs_zone_of(id, out->node))
        append_text(out, "; without it, the cluster will not survive the loss of a zone");
    return rc;
}

static int recommission(struct store_identity *id, const struct cluster_observation *sight,
                        struct admin_result *out, struct err *err)
{
    struct store_node *node = &id->nodes[out->node - 1];
    for (uint32_t i = 0; i < id->n_nodes; i++) {
        /* The old node and the new one at its address can briefly both appear alive, because a node
         * counts as alive for a short time after its last heartbeat. The old node is back only if
         * the new one is down. */
        bool is_back = node_set_has(sight->alive, node->id) && !node_set_has(sight->alive, i + 1);
        if (is_back || !node_joined_before(id, node->id, i + 1) ||
            strcmp(id->nodes[i].rpc, node->rpc) != 0)
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "node %u is down, and node %u has since joined at its address", node->id, i + 1);
        return err_hint(err, "If the node's store still exists, start the node with it first.");
    }
    out->changed = node->drained_epoch || node_set_has(id->roster.leaving, node->id);
    out->done = true;
    node->drained_epoch = 0;
    node_set_remove(&id->roster.leaving, node->id);
    append_text(out, "node %u remains in the cluster and can lead groups", node->id);
    return 0;
}

static int answer_for_removed(uint8_t verb, struct admin_result *out, struct err *err)
{
    out->done = true;
    append_text(out, "node %u has left the cluster", out->node);
    if (verb == ADMIN_DECOMMISSION || verb == ADMIN_REPLACE)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s", out->text);
    return err_hint(err, "To add its machine as a new node, start it with an empty directory.");
}

/* Raises the cluster version to the version that all nodes support. Every node must be up, because
 * one that is down could return with an older release. A node that is both down and leaving is
 * ignored. */
static int finalize(struct store_identity *id, const struct cluster_observation *sight,
                    struct admin_result *out, struct err *err)
{
    struct node_set needed = node_set_union(store_identity_staying(id), sight->alive);
    uint32_t level = id->level;
    for (uint32_t node = 0; (node = node_set_next(sight->alive, node));)
        level = sight->levels[node] > level ? sight->levels[node] : level;
    out->changed = level > id->level;
    for (uint32_t node = 0; out->changed && (node = node_set_next(needed, node));) {
        bool is_alive = node_set_has(sight->alive, node);
        if (is_alive && sight->levels[node] == level)
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the upgrade cannot be finalized while node %u %s", node,
                is_alive ? "runs an older version of Cairn" : "is down");
        return is_alive
                   ? err_hint(err, "Upgrade that node first.")
                   : err_hint(err, "Start the node, or remove it with: cairnctl node replace %u",
                              node);
    }
    if (out->changed)
        id->level = level;
    out->done = !out->changed && node_set_is_subset(sight->alive, sight->current);
    if (out->done)
        append_text(out, "the upgrade is finalized at cluster version %u", level);
    else
        append_text(out,
                    "finalizing the upgrade to cluster version %u: older releases will no longer "
                    "open the stores",
                    level);
    return 0;
}

static int set_zone(struct store_identity *id, const char *zone, struct admin_result *out,
                    struct err *err)
{
    struct store_node *node = &id->nodes[out->node - 1];
    if (!zone_name_is_valid(zone))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid zone name");
    out->changed = strcmp(node->zone, zone) != 0;
    out->done = true;
    snprintf(node->zone, sizeof node->zone, "%s", zone);
    append_text(out, "node %u is in zone %s", node->id, zone);
    return 0;
}

static int set_region(struct store_identity *id, const struct store_node *given,
                      struct admin_result *out, struct err *err)
{
    struct store_node *node = &id->nodes[out->node - 1];
    if (*given->zone && set_zone(id, given->zone, out, err))
        return err->code;
    if (!zone_name_is_valid(given->region))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid region name");
    out->changed |= strcmp(node->region, given->region) != 0;
    out->done = true;
    memcpy(node->region, given->region, sizeof node->region);
    if (*given->zone)
        append_text(out, " of region %s", node->region);
    else
        append_text(out, "node %u is in region %s", node->id, node->region);
    return 0;
}

static int set_replication(struct store_identity *id, const struct cluster_observation *sight,
                           uint32_t factor, struct admin_result *out, struct err *err)
{
    uint32_t n_nodes = node_set_count(store_identity_staying(id)), n_reached = 0;
    if (factor != PLACE_REPLICAS && factor != PLACE_REPLICAS_MAX)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "the replication factor must be %d or %d", PLACE_REPLICAS,
                       PLACE_REPLICAS_MAX);
    out->changed = factor != store_identity_replication_factor(id);
    if (n_nodes < factor && !id->roster.replication_factor) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "%u replicas need at least %u nodes, but the cluster has %u", factor, factor,
                n_nodes);
        return err_hint(err, "First start more nodes with --join.");
    }
    if (region_plan_check_change(id, store_identity_staying(id), factor,
                                 "with this replication factor", err))
        return err->code;
    id->roster.replication_factor = factor == PLACE_REPLICAS ? 0 : (uint8_t)factor;
    for (uint32_t i = 1; i <= id->n_data_groups; i++)
        n_reached += node_set_count(id->roster.holders[i]) == factor &&
                     node_set_is_subset(id->roster.holders[i], sight->in_place);
    out->done = !out->changed && n_reached == id->n_data_groups;
    if (out->done)
        append_text(out, "every data group has %u replicas", factor);
    else
        append_text(out, "changing the replication factor to %u: %u of %u data groups are done",
                    factor, n_reached, id->n_data_groups);
    return 0;
}

int membership_apply_command(struct store_identity *id, const struct cluster_observation *sight,
                             const struct admin_command *order, struct admin_result *out,
                             struct err *err)
{
    int rc = 0;
    *out = (struct admin_result){.node = order->node.id};
    membership_init_record(id);
    if (order->verb == ADMIN_JOIN)
        rc = admit(id, sight, order, out, err);
    else if (order->verb == ADMIN_EXPLAIN || order->verb == ADMIN_ADD_GROUPS)
        out->done = true;
    else if (order->verb == ADMIN_FINALIZE)
        rc = finalize(id, sight, out, err);
    else if (order->verb == ADMIN_SET_REPLICATION)
        rc = set_replication(id, sight, order->node.id, out, err);
    else if (order->verb >= ADMIN_SET_TABLESPACE && order->verb <= ADMIN_SHOW_TABLESPACE)
        rc = region_plan_apply_command(id, sight, order, out, err);
    else if (!out->node || out->node > id->n_nodes)
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "node %d does not exist", (int32_t)out->node);
    else if (node_set_has(id->roster.gone, out->node))
        rc = answer_for_removed(order->verb, out, err);
    else if (order->verb == ADMIN_DRAIN)
        rc = drain(id, sight, out, err);
    else if (order->verb == ADMIN_SET_ZONE)
        rc = set_zone(id, order->node.zone, out, err);
    else if (order->verb == ADMIN_SET_REGION)
        rc = set_region(id, &order->node, out, err);
    else if (order->verb == ADMIN_RECOMMISSION)
        rc = recommission(id, sight, out, err);
    else
        rc = mark_leaving(id, sight, order->verb, out, err);
    id->roster.version += out->changed;
    return rc;
}
