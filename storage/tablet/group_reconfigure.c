/* group_reconfigure.c: the leader moves its Raft group to the nodes that the cluster membership
 * assigns to it, and transfers leadership if this node should not lead.
 *
 * The Raft module decides which configuration change is safe to make next (raft_change_next). This
 * file keeps no progress state, so a new leader continues where the old one stopped.
 *
 * Before a planned transfer, the leader pauses new transactions briefly, until its successor can
 * restore all running ones (failover.md).
 */
#include <assert.h>

#include "raft/raft_change.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/store_regions.h"

enum {
    /* The time between two attempts to transfer leadership. New transactions are served during it.
     */
    PAUSE_APART_MS = 750,
    /* After this many attempts the leadership transfer is forced, and transactions that cannot be
     * restored lose their locks. */
    PAUSE_TRIES = 30,
    /* During this many attempts, only nodes of the leader's region are chosen, if it has any. */
    NEARBY_TRIES = 4,
    /* A former leader stays for this long at most, until its successor has fetched its state. */
    HANDOVER_MS = 1000,
    /* A pause gets one more round trip for each such part of it, since transactions need them. */
    PAUSE_MS_PER_ROUND_TRIP = 32,
};
#define MS UINT64_C(1000000)

bool group_hand_over(struct task *task, struct group *group, uint32_t to_node, uint32_t lull_ms,
                     bool anyway)
{
    const struct group_machine_ops *ops = group->store->config.machine;
    mono_ns until = env_mono_ns(group->store->env) + lull_ms * MS +
                    lull_ms * group->flow.round_trip_us * 1000 / PAUSE_MS_PER_ROUND_TRIP;
    struct err err;
    bool is_idle = !ops->lull, moved = false;
    while (!is_idle && group_is_leader(group) && env_mono_ns(group->store->env) < until) {
        is_idle = ops->lull(group->machine, true, anyway);
        if (!is_idle && task_sleep(task, MS, &err))
            break;
    }
    if ((is_idle || anyway) && group_transfer(task, group, to_node, &moved, &err))
        moved = false;
    if (ops->lull)
        ops->lull(group->machine, false, anyway);
    until =
        env_mono_ns(group->store->env) + HANDOVER_MS * MS + 2 * group->flow.round_trip_us * 1000;
    while (moved && ops->has_handover && ops->has_handover(group->machine) &&
           env_mono_ns(group->store->env) < until && !task_sleep(task, MS, &err))
        continue;
    return moved;
}

static void run_leadership_transfer(struct task *task, void *arg)
{
    struct group *group = arg;
    if (!group_hand_over(task, group, group->transfer.target, GROUP_LULL_MS,
                         ++group->transfer.attempt_count > PAUSE_TRIES))
        group_pause(task, group, PAUSE_APART_MS);
    group->transfer.target = 0;
    group_spawned_end(group);
}

static bool may_take_leadership(const struct group *group, uint32_t node)
{
    const struct store *store = group->store;
    return node != store->node && store_node_alive(store, node) &&
           !store_node_drains(store, node) &&
           raft_conf_is_voter(raft_conf_of(group->raft), store_replica_id(store, node));
}

void group_follow_advice(struct task *task, struct group *group, uint32_t target, uint32_t lull_ms,
                         bool anyway)
{
    if (group->transfer.target || !group_is_leader(group) || !may_take_leadership(group, target) ||
        !store_route_is_settled(group->route))
        return;
    /* Leaders return to a region soon after it does. The group would stand still while the target
     * catches up. */
    if (store_has_regions(group->store) && !anyway &&
        !raft_change_is_fit(group->raft, store_replica_id(group->store, target),
                            store_now_us(group->store)))
        return;
    group->transfer.target = target;
    group->busy++;
    group_hand_over(task, group, target, lull_ms < GROUP_LULL_MS ? lull_ms : GROUP_LULL_MS, anyway);
    group->transfer.target = 0;
    group_spawned_end(group);
}

/* Chooses the target of a leadership transfer among the voters that stay in the group. Returns 0 if
 * there is none. The choice varies with the group and the attempt, which distributes leaders across
 * nodes and gets past a replica that lags. */
static uint32_t choose_transfer_target(const struct group *group, struct node_set holders)
{
    struct node_set candidates = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(holders, node));)
        if (may_take_leadership(group, node))
            node_set_add(&candidates, node);
    struct node_set nearby =
        node_set_intersect(candidates, store_region_nodes(group->store, group->store->node));
    if (!node_set_is_empty(nearby) && group->transfer.attempt_count < NEARBY_TRIES)
        candidates = nearby;
    uint32_t target = 0;
    for (uint32_t i = 0;
         !node_set_is_empty(candidates) &&
         i <= (group->id + group->transfer.attempt_count) % node_set_count(candidates);
         i++)
        target = node_set_next(candidates, target);
    return target;
}

/* Returns whether the leader's replica is moving to a node of its region that cannot lead yet. The
 * leader then waits for that node, so that the leadership does not leave the region meanwhile. */
static bool awaits_nearby_successor(const struct group *group, struct node_set holders)
{
    const struct store *store = group->store;
    struct node_set nearby = node_set_intersect(holders, store_region_nodes(store, store->node));
    bool is_coming = false;
    for (uint32_t node = 0; (node = node_set_next(nearby, node));) {
        if (node == store->node || may_take_leadership(group, node))
            return false;
        is_coming |= store_node_alive(store, node) && !store_node_drains(store, node);
    }
    return is_coming;
}

static void make_goal(const struct group *group, struct node_set holders, struct raft_conf *goal)
{
    const struct store *store = group->store;
    if (awaits_nearby_successor(group, holders))
        node_set_add(&holders, store->node);
    struct node_set readers = node_set_minus(node_set_load(&group->route->readers), holders);
    group_conf_make(store, node_set_union(holders, readers), goal);
    for (uint32_t i = 0; i < goal->count; i++)
        if (node_set_has(readers, goal->members[i].node_id))
            goal->members[i].roles = RAFT_LEARNER;
}

bool group_steer(struct group *group)
{
    struct store *store = group->store;
    struct node_set holders = node_set_load(&group->route->holders);
    struct raft_conf goal, next;
    if (group->transfer.target)
        return true;
    if (!group_is_leader(group)) {
        group->transfer.attempt_count = 0;
        return false;
    }
    make_goal(group, holders, &goal);
    enum raft_change step = raft_change_next(group->raft, &goal, store_now_us(store), &next);
    if (step != RAFT_CHANGE_DONE)
        group_wake_up(group);
    if (step == RAFT_CHANGE_PROPOSE) {
        struct raft_event event = {.kind = RAFT_EV_PROPOSE_CONF, .new_conf = &next};
        group_step(group, &event);
        return true;
    }
    if (step == RAFT_CHANGE_HAND_OVER || store_node_drains(store, store->node))
        group->transfer.target = choose_transfer_target(group, holders);
    if (step == RAFT_CHANGE_HAND_OVER && !group->transfer.target)
        group->transfer.target = next.members[0].node_id;
    assert(group->transfer.target != store->node);
    if (group->transfer.target)
        group_spawn(group, "hand_over", run_leadership_transfer, group);
    else
        group->transfer.attempt_count = 0;
    return step != RAFT_CHANGE_DONE || group->transfer.target;
}
