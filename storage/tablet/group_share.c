/* group_share.c: publishes the leader's lease, and passes snapshots of tablets to other cores. */
#include "storage/tablet/group_share.h"

#include "storage/lsm/lsm_share.h"
#include "storage/tablet/group_int.h"

/* A lease or a read limit is published again when it has advanced this far. Publishing each step
 * would keep taking the cache line away from the readers. */
enum { REPUBLISH_US = 5000 };

/* ---- on the group's core ---- */

void group_withdraw_lease(struct group *group)
{
    if (!atomic_load_explicit(&group->shared_lease.term, memory_order_relaxed))
        return;
    atomic_store(&group->shared_lease.term, 0);
    /* A reader has merged its snapshot into the clock before it looks at the lease. So either it
     * sees no lease, or this timestamp is above its snapshot (R26). */
    hlc_time last_read = hlc_now(&group->store->hlc);
    for (size_t i = 0; i < group->effects.messages.count; i++) {
        struct raft_message *message = &group->effects.messages.items[i];
        if (message->kind == RAFT_MSG_TIMEOUT_NOW && message->flags & RAFT_FLAG_TRANSFER &&
            message->read_limit < last_read)
            message->read_limit = last_read;
    }
}

static void publish_bound(_Atomic uint64_t *published, uint64_t value, uint64_t step)
{
    uint64_t old = atomic_load_explicit(published, memory_order_relaxed);
    if (value < old || value - old >= step)
        atomic_store(published, value);
}

void group_publish_lease(struct group *group, bool may_begin)
{
    struct group_shared_lease *lease = &group->shared_lease;
    raft_term published = atomic_load_explicit(&lease->term, memory_order_relaxed);
    if (!published && (!may_begin || group->store->runtime->core_count == 1))
        return;
    uint64_t until_us = raft_lease_until_us(group->raft);
    /* A quiescent group renews nothing. The next read must reach its core to wake it up. */
    if (!group_is_leader(group) || !until_us || raft_deadline_us(group->raft) == RAFT_NEVER) {
        group_withdraw_lease(group);
        return;
    }
    publish_bound(&lease->until_us, until_us, REPUBLISH_US);
    publish_bound(&lease->read_limit, raft_read_limit(group->raft), hlc_make(REPUBLISH_US, 0));
    if (published != group->term)
        atomic_store(&lease->term, group->term);
}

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

/* ---- on any core ---- */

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
                                                    (struct tablet_id){schema->id, shard},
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
