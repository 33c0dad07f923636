/* kv_readers.c: spreads the shards of a long scan over their replicas. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_readers.h"
#include "storage/txn/gateway/kv_scan.h"

/* Moves a shard to the replica that has the fewest shards, if that makes the counts more even. */
static bool move_shard(struct kv *kv, uint32_t group, uint16_t *counts, node_id *node)
{
    struct store_route route;
    node_id from = *node;
    if (!store_route(kv->store, group, &route))
        return false;
    counts[from]--;
    for (uint32_t i = 0; i < route.n_replicas; i++)
        if (counts[route.nodes[i]] < counts[*node] && store_node_alive(kv->store, route.nodes[i]))
            *node = route.nodes[i];
    counts[*node]++;
    return *node != from;
}

void kv_place_readers(struct kv *kv, const struct kv_schema *schema, const struct kv_read *read,
                      node_id *nodes)
{
    enum { PASSES_MAX = 4 };
    kv_place(kv, schema, nodes);
    if (schema->n_shards == 1 || read->has_writes || read->isolation == KV_SERIALIZABLE ||
        !OPTIMIZATION(follower_reads) || store_level(kv->store) < KV_LEVEL_ROUND_TRIPS)
        return;
    uint16_t *counts = mem_zalloc(NODE_SET_MAX + 1, sizeof *counts);
    for (uint32_t shard = 0; shard < schema->n_shards; shard++)
        counts[nodes[shard]]++;
    bool has_moved = true;
    for (int pass = 0; has_moved && pass < PASSES_MAX; pass++) {
        has_moved = false;
        for (uint32_t shard = 0; shard < schema->n_shards; shard++)
            has_moved |= move_shard(kv, kv_group_of(kv, schema, shard), counts, &nodes[shard]);
    }
    free(counts);
}
