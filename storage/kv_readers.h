/* kv_readers.h: chooses the nodes that share a scan (distributed-queries.md).
 *
 * A *share* is a shard, or a key range of a table with one shard. The shares cover the table once,
 * whatever moves afterwards. Their nodes are only a hint, because any node can scan any keys.
 */
#ifndef CAIRN_STORAGE_KV_READERS_H
#define CAIRN_STORAGE_KV_READERS_H

#include "storage/kv.h"

enum { KV_SHARES_MAX = 1024 };

enum kv_division {
    KV_DIVIDE_BY_SHARD,
    KV_DIVIDE_BY_KEY,
    KV_DIVIDE_BY_FIRST_COLUMN, /* Rows with the same first key column are in the same share. */
};

struct kv_share_request {
    const struct kv_schema *schema;
    const struct kv_read *read;
    enum kv_division division;
    bool is_long;    /* The shares are evened out among the replicas that can serve `read`. */
    bool is_partial; /* The scan has bounds, so neighboring tablets go to different nodes. */
};

struct kv_shares {
    uint32_t count;
    node_id *nodes;        /* 0 stands for an unknown leader. */
    struct kv_span *spans; /* They ascend. It is NULL if the shares are shards. */
};

/* If `task` is NULL, it does not wait, and no share is smaller than a tablet. */
struct kv_shares kv_place_readers(struct task *task, struct kv *kv,
                                  const struct kv_share_request *request, struct arena *arena);

#endif
