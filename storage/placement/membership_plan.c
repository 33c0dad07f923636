/* membership_plan.c: the automatic steps and administrative commands that change the cluster
 * membership. */
#include "storage/placement/membership_plan.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/store.h"

__attribute__((format(printf, 2, 3))) static void append_text(struct admin_result *out,
                                                              const char *format, ...)
{
    size_t len = strlen(out->text);
    va_list args;
    va_start(args, format);
    vsnprintf(out->text + len, sizeof out->text - len, format, args);
    va_end(args);
}

/* Fills in the initial membership record. Version 0 is never stored, because it can be derived from
 * the number of nodes. */
static void init_first_record(struct store_identity *id)
{
    if (id->roster.version)
        return;
    struct store_group_config *groups = mem_zalloc(1 + id->n_data_groups, sizeof *groups);
    place_groups(id->n_nodes, id->n_data_groups, groups);
    id->roster.n_founders = id->n_nodes;
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        id->roster.holders[i] = place_nodes_of(&groups[i]);
    free(groups);
}

static node_set find_staying(const struct store_identity *id)
{
    return store_identity_known(id) & ~id->roster.leaving;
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

/* ---- automatic steps ---- */

/* Returns the node with the fewest replicas among those that could take a replica of a group that
 * is now on `holders`. Returns 0 if there is none. */
static uint32_t choose_replica_target(const struct store_identity *id,
                                      const struct cluster_observation *sight, node_set holders)
{
    node_set fit = find_staying(id) & sight->alive & ~sight->full & ~holders;
    uint32_t best = 0;
    for (uint32_t node = 0; (node = node_set_next(fit, node));)
        if (!best || count_copies(id, node) < count_copies(id, best))
            best = node;
    return best;
}

static void reassign_replicas(struct store_identity *id, const struct cluster_observation *sight,
                              struct admin_result *out)
{
    for (uint32_t i = 0; i <= id->n_data_groups; i++) {
        node_set *holders = &id->roster.holders[i];
        node_set unwanted = *holders & (id->roster.leaving | sight->dead);
        node_set silent = unwanted & ~sight->alive;
        uint32_t from = node_set_next(silent ? silent : unwanted, 0);
        if (!from && node_set_count(*holders) == PLACE_REPLICAS)
            continue;
        uint32_t to = choose_replica_target(id, sight, *holders);
        /* Go from one replica directly to three, because a group of two stops when either node
         * fails. */
        bool is_single = !from && node_set_count(*holders) == 1;
        uint32_t also =
            is_single ? choose_replica_target(id, sight, *holders | node_set_of(to)) : 0;
        if (!to || (is_single && !also))
            continue;
        *holders = (*holders & ~node_set_of(from)) | node_set_of(to) | node_set_of(also);
        append_text(out, "%smoving group %u to node %u", out->changed ? "; " : "", i + 1, to);
        if (also)
            append_text(out, " and %u", also);
        if (from)
            append_text(out, ", because node %u %s", from,
                        node_set_has(id->roster.leaving, from) ? "is leaving" : "is dead");
        out->changed = true;
    }
}

enum node_state { INACTIVE, SPARE, VOTING, GONE };

/* Moves the lowest-numbered node in `nodes` to the state `to`. Returns false if the set is empty.
 */
static bool set_node_state(struct store_roster *r, node_set nodes, enum node_state to,
                           struct admin_result *out)
{
    static const char *const words[] = {[INACTIVE] =
                                            "is inactive: its replicas have moved to other nodes",
                                        [SPARE] = "is a spare node without replicas",
                                        [VOTING] = "is a voting node: it has all its replicas",
                                        [GONE] = "has left"};
    uint32_t node = node_set_next(nodes, 0);
    node_set it = node_set_of(node);
    r->aside = (r->aside & ~it) | (to == INACTIVE ? it : 0);
    r->spare = (r->spare & ~it) | (to == SPARE ? it : 0);
    r->gone |= to == GONE ? it : 0;
    r->leaving &= ~r->gone;
    if (node)
        append_text(out, "node %u %s", node, words[to]);
    return node != 0;
}

static bool revoke_vote(struct store_roster *r, node_set nodes, struct admin_result *out)
{
    return set_node_state(r, nodes & r->leaving, INACTIVE, out) ||
           set_node_state(r, nodes, SPARE, out);
}

/* Changes the state of at most one node, with the goal that exactly the nodes with replicas vote.
 * The nodes then have a quorum whenever the Raft groups do.
 *
 * An unresponsive node stops voting before its replacement starts, and a live node stops
 * afterwards. Neither order makes a quorum harder to reach, and once a replacement reports `ready`,
 * the cluster tolerates the loss of another disk.
 */
static bool update_voting_nodes(struct store_identity *id, const struct cluster_observation *sight,
                                struct admin_result *out)
{
    struct store_roster *r = &id->roster;
    node_set counted = store_identity_counted(id), holding = 0, needless = 0;
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        holding |= r->holders[i];
    for (uint32_t node = 0; (node = node_set_next(counted & ~holding, node));)
        if (node_set_is_majority(sight->alive, counted & ~node_set_of(node)))
            needless |= node_set_of(node);
    if (needless & ~sight->alive)
        return is_settled(id, sight) && revoke_vote(r, needless & ~sight->alive, out);
    if (set_node_state(r, sight->in_place & holding & ~counted, VOTING, out) ||
        set_node_state(r, sight->in_place & r->aside & ~r->leaving, SPARE, out))
        return true;
    node_set going = r->leaving & ~holding;
    return is_settled(id, sight) &&
           (revoke_vote(r, needless, out) || set_node_state(r, going & r->spare, INACTIVE, out) ||
            set_node_state(r, going & r->aside, GONE, out));
}

static bool open_groups(struct store_identity *id, const struct cluster_observation *sight,
                        struct admin_result *out)
{
    if (!id->roster.n_closed || !is_settled(id, sight))
        return false;
    id->roster.n_closed = 0;
    append_text(out, "%u data groups accept tablets", id->n_data_groups);
    return true;
}

void membership_rebalance(struct store_identity *id, const struct balance_step *step,
                          struct admin_result *out)
{
    struct store_roster *r = &id->roster;
    node_set ends = node_set_of(step->from) | node_set_of(step->to);
    assert(id->level >= STORE_SPREAD_LEVEL);
    init_first_record(id);
    if (step->kind == BALANCE_ADD) {
        assert(step->group == id->n_data_groups + 2);
        r->holders[++id->n_data_groups] = r->born[r->n_added++] = step->holders;
        r->n_closed++;
    } else {
        r->holders[step->group - 1] ^= ends;
        if (step->back)
            r->holders[step->back - 1] ^= ends;
    }
    assert(node_set_count(r->holders[step->group - 1]) == PLACE_REPLICAS);
    assert(!step->back || node_set_count(r->holders[step->back - 1]) == PLACE_REPLICAS);
    r->version++;
    *out = (struct admin_result){.changed = true};
    append_text(out, "%s", step->text);
}

void membership_next_step(struct store_identity *id, const struct cluster_observation *sight,
                          struct admin_result *out)
{
    assert(!(sight->dead & (sight->alive | id->roster.gone)) && !(sight->in_place & ~sight->alive));
    *out = (struct admin_result){0};
    init_first_record(id);
    reassign_replicas(id, sight, out);
    if (!out->changed && sight->has_propagated && id->roster.version)
        out->changed = update_voting_nodes(id, sight, out) || open_groups(id, sight, out);
    id->roster.version += out->changed;
}

/* ---- administrative commands ---- */

/* Returns whether the last several new nodes all joined from this address. A container without a
 * persistent volume behaves like this, and would use up all node IDs within a minute. */
static bool keeps_joining(const struct store_identity *id, const char *address)
{
    enum { IN_A_ROW = 5 };
    uint32_t n = 0;
    while (n < id->n_nodes - id->roster.n_founders &&
           strcmp(id->nodes[id->n_nodes - 1 - n].rpc, address) == 0)
        n++;
    return n >= IN_A_ROW;
}

/* Adds a joining node to the membership. A node with an empty data directory at a known address
 * gets a new node ID, and the old ID is marked as leaving. The node has lost its Raft votes, so it
 * must never vote under the old ID. */
static int admit(struct store_identity *id, const struct cluster_observation *sight,
                 const struct admin_command *order, struct admin_result *out, struct err *err)
{
    node_set known = store_identity_known(id), before = 0;
    out->done = true;
    for (uint32_t node = 0; (node = node_set_next(known, node));) {
        if (strcmp(id->nodes[node - 1].rpc, order->node.rpc) != 0)
            continue;
        out->node = node;
        if (id->nodes[node - 1].nonce == order->node.nonce)
            return 0;
        before |= node_set_of(node);
    }
    if (id->n_nodes == STORE_NODES_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                "all %d node numbers of this cluster have been used", STORE_NODES_MAX);
        return err_hint(
            err,
            "The numbers of removed nodes are not reused. Restore a backup into a new cluster.");
    }
    if (sight->joined_lately && keeps_joining(id, order->node.rpc))
        return err_set(
            err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "this node has rejoined with an empty store too often and can join only once every ten "
            "minutes: check that its --store directory is on persistent storage");
    /* The only node of a single-node cluster has not needed an address until now, so record the one
     * at which the new node reached it. */
    if (node_set_count(known) == 1) {
        memcpy(id->nodes[node_set_next(known, 0) - 1].rpc, order->dialled, STORE_ADDRESS_MAX);
        before = 0;
    }
    append_text(out, "node %u joins at %s", id->n_nodes + 1, order->node.rpc);
    if (before)
        append_text(out, ", replacing node %u", out->node);
    id->nodes[id->n_nodes] = order->node;
    out->node = id->nodes[id->n_nodes].id = id->n_nodes + 1;
    id->n_nodes++;
    id->roster.aside |= node_set_of(out->node);
    id->roster.leaving |= before;
    out->changed = true;
    return 0;
}

/* Marks a node as drained, so that it gives up its leaderships and can be stopped. Fails unless the
 * cluster and every Raft group keep a quorum without it. */
static int drain(struct store_identity *id, const struct cluster_observation *sight,
                 struct admin_result *out, struct err *err)
{
    uint32_t node = out->node;
    node_set rest = sight->alive & ~node_set_of(node);
    if (!node_set_has(sight->alive, node))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u is down", node);
    for (uint32_t other = 0; (other = node_set_next(rest, other));)
        if (id->nodes[other - 1].drained_epoch == sight->epochs[other])
            rest &= ~node_set_of(other);
    bool is_dispensable = node_set_is_majority(rest, store_identity_counted(id));
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        is_dispensable &= node_set_is_majority(rest, id->roster.holders[i]);
    if (!is_dispensable) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the cluster would lose its quorum without node %u", node);
        return err_hint(
            err,
            "Restart the nodes that are down, recommission those that are drained, or add nodes.");
    }
    out->changed = id->nodes[node - 1].drained_epoch != sight->epochs[node];
    id->nodes[node - 1].drained_epoch = sight->epochs[node];
    out->done = !out->changed && !node_set_has(sight->leading, node) && is_settled(id, sight);
    if (out->done)
        append_text(out, "node %u leads nothing and may be stopped", node);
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
    node_set rest = find_staying(id) & ~node_set_of(node), counted = store_identity_counted(id);
    if (node_set_count(rest) >= PLACE_REPLICAS)
        return 0;
    /* The number of replicas may be reduced only while a single-node cluster is still growing to
     * three. */
    bool has_three = node_set_count(id->roster.holders[0]) == PLACE_REPLICAS &&
                     (node_set_count(counted) > 1 || !(counted & rest));
    if (has_three || !(rest & store_identity_serving(id))) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "no node can take over the replicas of node %u: only %u would remain", node,
                node_set_count(rest));
        return err_hint(err, "First start another node with --join, or recommission one that is "
                             "leaving.");
    }
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        if (id->roster.holders[i] & rest & counted)
            id->roster.holders[i] &= rest & counted;
    return 0;
}

static void describe_leaving(const struct store_identity *id,
                             const struct cluster_observation *sight, struct admin_result *out)
{
    node_set awaited = 0;
    append_text(out, "removing node %u: ", out->node);
    for (uint32_t i = 0; i <= id->n_data_groups; i++) {
        node_set holders = id->roster.holders[i];
        awaited |= holders & ~sight->alive & ~node_set_of(out->node);
        if (!node_set_has(holders, out->node) || choose_replica_target(id, sight, holders))
            continue;
        append_text(
            out,
            "no other node can take over its replica of group %u; start a new node with --join",
            i + 1);
        return;
    }
    if (!count_copies(id, out->node) && !node_set_has(store_identity_counted(id), out->node))
        append_text(out, "its replicas have moved, and the other nodes are being notified");
    else if (awaited)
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
    id->roster.leaving |= node_set_of(out->node);
    describe_leaving(id, sight, out);
    return rc;
}

static int recommission(struct store_identity *id, const struct cluster_observation *sight,
                        struct admin_result *out, struct err *err)
{
    struct store_node *node = &id->nodes[out->node - 1];
    for (uint32_t i = node->id; i < id->n_nodes; i++) {
        /* The old node and the new one at its address can briefly both appear alive, because a node
         * counts as alive for a short time after its last heartbeat. The old node is back only if
         * the new one is down. */
        bool is_back = node_set_has(sight->alive, node->id) && !node_set_has(sight->alive, i + 1);
        if (is_back || strcmp(id->nodes[i].rpc, node->rpc) != 0)
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "node %u is down, and node %u has since joined at its address", node->id, i + 1);
        return err_hint(err, "If the node's store still exists, start the node with it first.");
    }
    out->changed = node->drained_epoch || node_set_has(id->roster.leaving, node->id);
    out->done = true;
    node->drained_epoch = 0;
    id->roster.leaving &= ~node_set_of(node->id);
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
    node_set needed = find_staying(id) | sight->alive;
    uint32_t level = store_identity_level(id);
    for (uint32_t node = 0; (node = node_set_next(sight->alive, node));)
        level = sight->levels[node] > level ? sight->levels[node] : level;
    out->changed = level > store_identity_level(id);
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
    out->done = !out->changed && !(sight->alive & ~sight->current);
    if (out->done)
        append_text(out, "the upgrade is finalized at cluster version %u", level);
    else
        append_text(out,
                    "finalizing the upgrade to cluster version %u: older releases will no longer "
                    "open the stores",
                    level);
    return 0;
}

int membership_apply_command(struct store_identity *id, const struct cluster_observation *sight,
                             const struct admin_command *order, struct admin_result *out,
                             struct err *err)
{
    int rc = 0;
    *out = (struct admin_result){.node = order->node.id};
    init_first_record(id);
    if (order->verb == ADMIN_JOIN)
        rc = admit(id, sight, order, out, err);
    else if (order->verb == ADMIN_EXPLAIN)
        out->done = true;
    else if (order->verb == ADMIN_FINALIZE)
        rc = finalize(id, sight, out, err);
    else if (!out->node || out->node > id->n_nodes)
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "node %d does not exist", (int32_t)out->node);
    else if (node_set_has(id->roster.gone, out->node))
        rc = answer_for_removed(order->verb, out, err);
    else if (order->verb == ADMIN_DRAIN)
        rc = drain(id, sight, out, err);
    else if (order->verb == ADMIN_RECOMMISSION)
        rc = recommission(id, sight, out, err);
    else
        rc = mark_leaving(id, sight, order->verb, out, err);
    id->roster.version += out->changed;
    return rc;
}
