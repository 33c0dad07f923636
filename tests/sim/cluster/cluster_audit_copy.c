/* cluster_audit_copy.c: compares a node's replica of a tablet with the first replica checked.
 * Clients read only from leaders, so they would not notice wrong data on a follower. */
#include "base/hash.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/store.h"
#include "storage/txn/group/txn_group.h"
#include "tests/sim/cluster/cluster_audit.h"

/* Computes a nonzero checksum of the tablet's keys and timestamps. It omits the values, because
 * rows may still contain dropped columns. It omits the keys of other groups, which each replica
 * trims at its own time. */
static int sum_up(struct task *task, struct txn_group *g, const struct store_tablet_status *tablet,
                  struct lsm *lsm, uint64_t *sum, struct err *err)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct history_range range = {.floor = HLC_MAX - 1, .ts = HLC_MAX - 1};
    struct buf page = {0};
    bool last;
    int rc = lsm_history_read(task, snapshot, &range, SIZE_MAX, &page, &last, err);
    struct buf_reader in = buf_reader_of(page.data, page.len);
    *sum = 0;
    for (struct history_version v; !rc && history_take(&in, &v);) {
        struct kv_span key = {.start = v.key, .start_len = (uint32_t)v.key_len, .point = true};
        if (owned_ranges_cover(g, tablet->storage, (uint16_t)tablet->shard, &key))
            *sum += hash_bytes(v.key, v.key_len, v.ts);
    }
    *sum |= 1;
    buf_done(&page);
    lsm_snapshot_release(snapshot);
    return rc;
}

int cluster_audit_copy(struct task *task, struct kv *kv, uint32_t group,
                       const struct store_tablet_status *tablet, struct intmap *sums,
                       struct err *err)
{
    struct txn_group *g = txn_local_group(kv, group);
    struct lsm *lsm = group_tablet(g->group, tablet->storage, tablet->shard);
    uint64_t sum, key = (tablet->storage << 16 | group) << 16 | tablet->shard;
    if (!lsm)
        return 0;
    if (sum_up(task, g, tablet, lsm, &sum, err))
        return err->code;
    uint64_t *first = intmap_get(sums, key);
    if (!first) {
        /* This is never freed, because each simulation run has its own process. */
        first = mem_alloc(sizeof *first);
        *first = sum;
        intmap_put(sums, key, first);
    }
    if (*first == sum)
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED,
                   "its copy of storage %llu, shard %u has other rows than a node before it",
                   (unsigned long long)tablet->storage, tablet->shard);
}
