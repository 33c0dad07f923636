/* txn_prefetch.c: lists the next keys of a request for a prefetch. */
#include "storage/txn/leader/txn_prefetch.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_prefetch.h"
#include "storage/tablet/group.h"

void txn_prefetch_rows(struct task *task, struct txn_prefetch *p, mono_ns resumed,
                       struct group *group, uint64_t storage, bool with_rows)
{
    if (!p->rest || p->rows_left < 2 || (p->covered && p->rest->at < p->covered) ||
        !sst_prefetch_is_due(task, resumed))
        return;
    struct lsm_prefetch_key *keys = mem_zalloc(SST_PREFETCH_ITEMS_MAX, sizeof *keys);
    struct buf_reader in = *p->rest;
    uint32_t count = 0;
    for (uint64_t i = 0; i < p->rows_left && i < SST_PREFETCH_ITEMS_MAX && !in.bad; i++) {
        size_t key_len = 0, data_len = 0;
        struct lsm *lsm = group_tablet(group, storage, (uint16_t)buf_take_varint(&in));
        const uint8_t *key = buf_take_sized(&in, &key_len);
        if (p->has_data)
            (void)buf_take_sized(&in, &data_len);
        if (lsm && !in.bad)
            keys[count++] =
                (struct lsm_prefetch_key){lsm_snapshot_take(lsm), key, (uint32_t)key_len};
    }
    uint32_t covered = lsm_prefetch_keys(task, keys, count, with_rows);
    p->covered = covered ? keys[covered - 1].key : in.at;
    for (uint32_t i = 0; i < count; i++)
        lsm_snapshot_release(keys[i].snapshot);
    free(keys);
}
