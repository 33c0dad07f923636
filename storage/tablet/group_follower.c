#include "storage/tablet/group_follower.h"

#include "storage/tablet/group_int.h"

bool group_has_applied(const struct group *group, raft_index index)
{
    return group->applied.complete >= index && !group->snapshot.is_installing && !group->stopped &&
           !group->applied.has_refused;
}

bool group_wait_applied(struct task *task, struct group *group, raft_index index, uint64_t until_ns)
{
    group->busy++;
    while (!group_has_applied(group, index) && !group->stopped &&
           env_mono_ns(group->store->env) < until_ns)
        if (wait_queue_wait(task, &group->changed, until_ns) == PARK_CANCELED)
            break;
    bool has_applied = group_has_applied(group, index);
    group_spawned_end(group);
    return has_applied;
}

void group_announce_commit(struct group *group)
{
    /* A Raft read starts a round of heartbeats. No task waits for the answer to this one. */
    struct raft_event event = {.kind = RAFT_EV_READ, .read_id = ++group->next_read_id};
    group_step(group, &event);
}

void group_keep_awake(struct group *group)
{
    group_wake_up(group);
}
