/* group_reconfigure.c: a leader brings its group to the nodes that the roster names, and gives the
 * lead away where this node shall not have it.
 *
 * Which step is safe is raft's business (raft_change_next); nothing is remembered here, so the next
 * leader goes on where this one was.
 *
 * Locks live in the leader's memory and end with the leadership. So a planned move waits for a
 * lull: new transactions are kept out for a moment while those under way end.
 */
#include <assert.h>

#include "storage/tablet/group_int.h"

enum {
    LULL_APART_MS = 750, /* new transactions are served again before the next try */
    LULL_TRIES = 30      /* then long transactions lose their locks */
};
#define MS UINT64_C(1000000)

bool group_hand_over(struct task *task, struct group *group, uint32_t to_node, uint32_t lull_ms,
                     bool anyway)
{
    const struct group_machine_ops *ops = group->store->config.machine;
    mono_ns until = env_mono_ns(group->store->env) + lull_ms * MS;
    struct err err;
    bool calm = !ops->lull, moved = false;
    while (!calm && group_is_leader(group) && env_mono_ns(group->store->env) < until) {
        calm = ops->lull(group->machine, true, anyway);
        if (!calm && task_sleep(task, MS, &err))
            break;
    }
    if ((calm || anyway) && group_transfer(task, group, to_node, &moved, &err))
        moved = false;
    if (ops->lull)
        ops->lull(group->machine, false, anyway);
    return moved;
}

static void run_hand_over(struct task *task, void *arg)
{
    struct group *group = arg;
    if (!group_hand_over(task, group, group->heir, GROUP_LULL_MS, ++group->heir_tries > LULL_TRIES))
        group_pause(task, group, LULL_APART_MS);
    group->heir = 0;
    group_spawned_end(group);
}

static bool may_inherit(const struct group *group, uint32_t node)
{
    const struct store *store = group->store;
    return node != store->node && store_node_alive(store, node) &&
           !store_node_drains(store, node) && raft_conf_is_voter(raft_conf_of(group->raft), node);
}

void group_follow_advice(struct task *task, struct group *group, uint32_t heir, uint32_t lull_ms,
                         bool anyway)
{
    if (group->heir || !group_is_leader(group) || !may_inherit(group, heir) ||
        atomic_load(&group->route->settled) != atomic_load(&group->route->holders))
        return;
    group->heir = heir;
    group->busy++;
    group_hand_over(task, group, heir, lull_ms < GROUP_LULL_MS ? lull_ms : GROUP_LULL_MS, anyway);
    group->heir = 0;
    group_spawned_end(group);
}

/* A voter that stays; another one for each group and try, so that leaders spread and one that lags
 * is passed over. 0: there is none. */
static uint32_t choose_heir(const struct group *group, node_set holders)
{
    node_set fit = 0;
    for (uint32_t node = 0; (node = node_set_next(holders, node));)
        if (may_inherit(group, node))
            fit |= node_set_of(node);
    uint32_t heir = 0;
    for (uint32_t i = 0; fit && i <= (group->id + group->heir_tries) % node_set_count(fit); i++)
        heir = node_set_next(fit, heir);
    return heir;
}

void group_steer(struct group *group)
{
    struct store *store = group->store;
    node_set holders = atomic_load(&group->route->holders);
    struct raft_conf goal, next;
    if (group->heir)
        return;
    if (!group_is_leader(group)) {
        group->heir_tries = 0;
        return;
    }
    group_conf_make(holders, &goal);
    enum raft_change step = raft_change_next(group->raft, &goal, store_now_us(store), &next);
    if (step != RAFT_CHANGE_DONE)
        group_wake_up(group);
    if (step == RAFT_CHANGE_PROPOSE) {
        struct raft_event event = {.kind = RAFT_EV_PROPOSE_CONF, .new_conf = &next};
        group_step(group, &event);
        return;
    }
    if (step == RAFT_CHANGE_HAND_OVER || store_node_drains(store, store->node))
        group->heir = choose_heir(group, holders);
    if (step == RAFT_CHANGE_HAND_OVER && !group->heir)
        group->heir = next.members[0].node_id;
    assert(group->heir != store->node);
    if (group->heir)
        group_spawn(group, "hand_over", run_hand_over, group);
    else
        group->heir_tries = 0;
}
