/* kv_sim_activity.c: storage/tablet/group_activity.h for the simulated world, in which every tablet
 * always counts as changed. */
#include "storage/lsm/lsm_count.h"
#include "storage/tablet/group_activity.h"
#include "tests/sim/kv_sim_int.h"
#include "tests/sim/kv_sim_lsm.h"

size_t group_tablet_count(const struct group *group)
{
    size_t count = 0;
    for (const struct lsm *lsm = group->tablets; lsm; lsm = lsm->next)
        count++;
    return count;
}

/* The groups can share one set, because the simulation has one thread and the set lists nothing. */
struct lsm_set *group_lsm_set(struct group *group)
{
    static struct lsm_set set;
    set.changed_count = group_tablet_count(group) + 1;
    return &set;
}

struct lsm *lsm_set_take_changed(struct lsm_set *set)
{
    return NULL;
}

struct tablet_id lsm_id(const struct lsm *lsm)
{
    return (struct tablet_id){.storage = lsm->storage, .shard = lsm->shard};
}

bool group_awaits_horizon(const struct group *group)
{
    return false;
}

hlc_time lsm_count_newest_ts(const struct lsm *lsm)
{
    return HLC_MAX;
}
