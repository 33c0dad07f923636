/* kv_inspect.c: reports the lock tables and the tablet sizes of a core. */
#include "storage/kv_inspect.h"

#include "storage/kv_lock.h"
#include "storage/lsm/lsm_count.h"
#include "storage/txn/group/lock_queue.h"
#include "storage/txn/group/owned_stats.h"
#include "storage/txn/group/txn_group.h"

/* Returns the group if the running core leads it. The result is valid until the fiber yields. */
static struct txn_group *find_led_group(struct task *task, struct kv *kv, uint32_t id)
{
    if (store_group_core(kv->store, id) != task->core || !store_group(kv->store, id))
        return NULL;
    struct txn_group *g = atomic_load(&kv->groups[id]);
    return g && atomic_load(&g->leading) ? g : NULL;
}

void kv_inspect_client(const struct kv_client *client, const struct kv_inspector *inspector)
{
    for (const struct kv_txn *txn = client->first; txn; txn = txn->next_of_client) {
        inspector->on_txn(inspector->ctx, client, &txn->id);
        for (uint32_t i = 0; i < txn->waits.outside.n; i++) {
            struct kv_lock_wait wait = {.waiter = txn->id,
                                        .blocker = txn->waits.outside.edges[i].txn,
                                        .since_us = hlc_micros(txn->waits.outside.since)};
            inspector->on_wait(inspector->ctx, &wait);
        }
    }
}

static void report_waiter(struct txn_group *g, const struct lock_waiter *waiter,
                          const struct kv_inspector *inspector)
{
    const struct lock_space *space = waiter->row->space;
    struct lock_txn *blockers[TXN_EDGES_MAX];
    uint32_t count = lock_blockers(&g->locks, waiter, blockers, TXN_EDGES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct kv_lock_wait wait = {.waiter = waiter->txn->id,
                                    .blocker = blockers[i]->id,
                                    .storage = space->storage,
                                    .row_mode =
                                        space->shard == LOCK_SHARD_CHANGES ? 0 : waiter->mode,
                                    .is_prepared = blockers[i]->parked,
                                    .since_us = hlc_micros(waiter->since)};
        inspector->on_wait(inspector->ctx, &wait);
    }
}

static void report_txn(struct txn_group *g, const struct lock_txn *txn, uint32_t row_locks_max,
                       const struct kv_inspector *inspector)
{
    list_each(struct lock_waiter, waiter, &txn->waits, txn_link)
    {
        report_waiter(g, waiter, inspector);
    }
    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        if (!row_locks_max)
            break;
        if (holder->row->space->shard == LOCK_SHARD_CHANGES)
            continue;
        inspector->on_row_lock(inspector->ctx, &txn->id, holder->row->space->storage, holder->mode);
        row_locks_max--;
    }
}

void kv_inspect_locks(struct task *task, struct kv *kv, uint32_t row_locks_max,
                      const struct kv_inspector *inspector)
{
    for (uint32_t id = 1; atomic_load(&kv->ready) && id <= store_group_count(kv->store); id++) {
        struct txn_group *g = find_led_group(task, kv, id);
        for (size_t i = 0; g && i < g->locks.txns.entry_count; i++)
            if (g->locks.txns.entries[i].value)
                report_txn(g, g->locks.txns.entries[i].value, row_locks_max, inspector);
        task_tick(task, row_locks_max);
    }
}

static void list_tablet(void *list, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct kv_tablet_size size = {.storage = storage, .shard = shard};
    buf_put(list, &size, sizeof size);
}

static void report_tablet(struct task *task, struct txn_group *g, struct kv_tablet_size *size,
                          uint64_t count_until_ns, const struct kv_inspector *inspector)
{
    struct lsm *lsm = g ? group_tablet(g->group, size->storage, size->shard) : NULL;
    if (!lsm)
        return;

    const struct kv_schema *schema = lsm_schema(lsm);
    bool counts_rows = count_until_ns && schema->home == size->storage;
    if (owned_ranges_are_partial(g, size->storage) &&
        kv_group_of(g->kv, schema, size->shard) != group_id(g->group))
        size->group = group_id(g->group);

    struct lsm_stats stats;
    lsm_stats_get(lsm, &stats);
    struct owned_share share = owned_stats_find_share(task, g, lsm);
    size->bytes = (uint64_t)((double)stats.bytes_est * share.bytes);

    lsm = group_tablet(g->group, size->storage, size->shard); /* It may have been dropped. */
    if (lsm && counts_rows && share.rows > 0)
        lsm_count_rows(task, lsm, count_until_ns, &size->live_rows, &size->dead_rows);
    size->live_rows = (uint64_t)((double)size->live_rows * share.rows);
    size->dead_rows = (uint64_t)((double)size->dead_rows * share.rows);
    inspector->on_tablet(inspector->ctx, size);
}

void kv_inspect_tablets(struct task *task, struct kv *kv, uint64_t count_until_ns,
                        const struct kv_inspector *inspector)
{
    enum { TABLET_WORK_UNITS = 20 };
    for (uint32_t id = 1; atomic_load(&kv->ready) && id <= store_group_count(kv->store); id++) {
        struct txn_group *g = find_led_group(task, kv, id);
        struct buf list = {0};
        struct kv_tablet_size size;
        if (g)
            group_tablet_each(g->group, 0, list_tablet, &list);
        for (size_t at = 0; at < list.len; at += sizeof size) {
            memcpy(&size, list.data + at, sizeof size);
            report_tablet(task, find_led_group(task, kv, id), &size, count_until_ns, inspector);
            task_tick(task, TABLET_WORK_UNITS);
        }
        buf_done(&list);
    }
}

uint32_t kv_inspect_snapshot_age_s(struct kv *kv)
{
    enum { REPORT_AGE_US_MAX = 10000000 };
    int64_t now_us = (int64_t)hlc_micros(hlc_now(kv->hlc)), oldest_us = 0;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(kv->store), node));) {
        uint64_t at_ns = atomic_load(&kv->oldest_read_at[node]);
        hlc_time snapshot = atomic_load(&kv->oldest_read[node]);
        /* A node without snapshots reports the time of the report. */
        int64_t report_age_us = (int64_t)(env_mono_ns(kv->env) - at_ns) / 1000;
        int64_t age_us = now_us - report_age_us - (int64_t)hlc_micros(snapshot);
        if (snapshot && report_age_us < REPORT_AGE_US_MAX && age_us > oldest_us)
            oldest_us = age_us;
    }
    return (uint32_t)(oldest_us / 1000000);
}
