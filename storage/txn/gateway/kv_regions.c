#include "storage/kv_regions.h"

#include "storage/kv_availability.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/route/nearest_replica.h"

enum kv_distance kv_table_distance(struct kv *kv, const struct kv_schema *schema)
{
    if (!store_has_regions(kv->store) || kv_is_temp(schema->id))
        return KV_NEAR;

    bool is_far = false;
    for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
        uint32_t group = kv_group_of(kv, schema, shard);
        if (!kv_group_has_quorum(kv, group))
            return KV_LOST;
        is_far |= txn_group_is_far(kv, group);
    }
    return is_far ? KV_FAR : KV_NEAR;
}

bool kv_may_prefetch(const struct kv_txn *txn)
{
    return store_has_regions(txn->kv->store) && !txn->reads.deferred;
}
