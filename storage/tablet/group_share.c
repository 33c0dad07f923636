/* group_share.c: reads the published lease, and passes snapshots of tablets to other cores. */
#include "storage/tablet/group_share.h"

#include "storage/lsm/lsm_share.h"
#include "storage/tablet/group_int.h"

struct share_request {
    struct group *group;
    struct tablet_id id;
    uint32_t core_index;
};

static void share_tablet(struct task *task, void *arg)
{
    const struct share_request *request = arg;
    struct lsm *lsm = group_tablet(request->group, request->id.storage, request->id.shard);
    for (uint32_t count = lsm ? lsm_share(lsm, request->core_index) : 0; count; count--)
        group_tablet_count_request(request->group, request->id.storage, request->id.shard);
}

raft_term group_shared_lease(const struct group *group, hlc_time read_ts)
{
    const struct group_shared_lease *lease = &group->shared_lease;
    raft_term term = atomic_load(&lease->term);
    bool is_valid = term && read_ts <= atomic_load(&lease->read_limit) &&
                    store_now_us(group->store) < atomic_load(&lease->until_us) &&
                    term >= atomic_load(&group->route->term_min) &&
                    !hlc_is_fenced(&group->store->hlc);
    return is_valid ? term : 0;
}

struct lsm_snapshot *group_take_shared(const struct group *group, const struct kv_schema *schema,
                                       uint16_t shard, const struct kv_read *read)
{
    struct lsm_snapshot *snapshot = lsm_take_shared(group->store->lsm, core_running()->index,
                                                    group_tablet_id(group, schema, shard),
                                                    read->txn.gateway != group->store->node);
    if (!snapshot || lsm_snapshot_serves(snapshot, schema, read->read_ts))
        return snapshot;
    lsm_snapshot_release(snapshot);
    return NULL;
}

void group_request_share(struct task *task, struct group *group, uint64_t storage, uint16_t shard)
{
    struct share_request request = {group, {storage, shard}, task_core(task)->index};
    core_call(task, group->sc->core, task->cls, share_tablet, &request);
}

uint32_t store_find_leading_cores(const struct store *store, bool *is_leading)
{
    uint32_t count = 0;
    for (uint32_t id = store_group_count(store); id > PLACE_SYSTEM_GROUP; id--) {
        const struct store_route_entry *route = store_find(store, id);
        if (route && atomic_load(&route->leads) && atomic_load(&route->has_tablets)) {
            count += !is_leading[route->core];
            is_leading[route->core] = true;
        }
    }
    return count;
}
