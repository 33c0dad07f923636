/* txn_prefetch.h: issues the cold reads for the keys of a write or lock request together. */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_PREFETCH_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_PREFETCH_H

#include "base/buf.h"
#include "base/runtime/task.h"

struct group;

struct txn_prefetch {
    /* The request's reader, which is behind the current row. If it is NULL, nothing is prefetched.
     * Each row consists of a shard (varint), a key (sized) and, with `has_data`, its data
     * (sized). */
    const struct buf_reader *rest;
    bool has_data;
    uint64_t rows_left;     /* The number of rows behind the current one. */
    const uint8_t *covered; /* The rows before this position need no further prefetch. */
};

/* Call this on the group's core after a lookup that the block cache could not answer. `resumed` is
 * task->resumed from before the lookup. The function may wait. */
void txn_prefetch_rows(struct task *task, struct txn_prefetch *p, mono_ns resumed,
                       struct group *group, uint64_t storage, bool with_rows);

#endif
