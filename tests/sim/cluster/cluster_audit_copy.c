/* cluster_audit_copy.c: compares a node's replica of a tablet with the first replica checked.
 * Clients read only from leaders, so they would not notice wrong data on a follower. */
#include "base/hash.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "storage/lsm/lsm_history.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/cluster_audit.h"

/* Computes a nonzero checksum of the tablet's keys and timestamps. It omits the values, because
 * rows may still contain dropped columns. */
static int sum_up(struct task *task, struct lsm *lsm, uint64_t *sum, struct err *err)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct history_range range = {.floor = HLC_MAX - 1, .ts = HLC_MAX - 1};
    struct buf page = {0};
    bool last;
    int rc = lsm_history_read(task, snapshot, &range, SIZE_MAX, &page, &last, err);
    struct buf_reader in = buf_reader_of(page.data, page.len);
    *sum = 0;
    for (struct history_version v; !rc && history_take(&in, &v);)
        *sum += hash_bytes(v.key, v.key_len, v.ts);
    *sum |= 1;
    buf_done(&page);
    lsm_snapshot_release(snapshot);
    return rc;
}

int cluster_audit_copy(struct task *task, struct store *store, uint32_t group,
                       const struct store_tablet_status *tablet, struct intmap *sums,
                       struct err *err)
{
    struct lsm *lsm = group_tablet(store_group(store, group), tablet->storage, tablet->shard);
    uint64_t sum, key = tablet->storage << 16 | tablet->shard;
    if (!lsm)
        return 0;
    if (sum_up(task, lsm, &sum, err))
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
