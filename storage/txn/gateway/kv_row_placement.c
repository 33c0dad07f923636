/* kv_row_placement.c: diverts rows to the groups of their transaction, and keeps shards even. */
#include "storage/kv_row_placement.h"

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/kv_range.h"
#include "storage/txn/group/kv_core.h"

/* Returns for each shard the rows that the core has diverted to it less those diverted from it. */
static int32_t *find_surplus(struct kv_core *core, const struct kv_schema *table)
{
    enum { TABLES_MAX = 1024 };
    int32_t *surplus = intmap_get(&core->row_surplus, table->id);
    if (surplus)
        return surplus;

    /* Nothing else removes the counts of dropped tables. */
    if (core->row_surplus.count == TABLES_MAX)
        kv_core_clear_row_surplus(core);
    surplus = mem_zalloc(KV_PLACED_SHARDS_MAX, sizeof *surplus);
    intmap_put(&core->row_surplus, table->id, surplus);
    return surplus;
}

/* The next row IDs are close to `key`, so they are almost always in the same range of a shard. */
static bool is_in_commit(const struct kv_txn *txn, const struct kv_schema *table, int shard,
                         const uint8_t *key, uint32_t key_len)
{
    uint32_t group = kv_range_group_of(txn->kv, table, (uint16_t)shard, key, key_len);
    const struct kv_part *part = kv_txn_find_part(txn, group);
    return part && part->incarnation;
}

int kv_row_placement_find(const struct kv_schema *table, const uint8_t *key, uint32_t key_len)
{
    return (int)kv_schema_shard_of(table, key, key_len);
}

int kv_row_placement_choose(struct kv_txn *txn, const struct kv_schema *table, const uint8_t *key,
                            uint32_t key_len)
{
    bool is_parallel_worker = txn->core->core != core_running();
    bool is_suitable = table->n_shards <= KV_PLACED_SHARDS_MAX && !kv_is_temp(table->id);
    if (is_parallel_worker || !is_suitable || !txn->n_parts)
        return -1;

    int drawn = kv_row_placement_find(table, key, key_len);
    if (is_in_commit(txn, table, drawn, key, key_len))
        return -1;

    int32_t *surplus = find_surplus(txn->core, table);
    int chosen = -1;
    for (int shard = 0; shard < table->n_shards; shard++) {
        int64_t limit = chosen < 0 ? OPTIMIZATION(placed_rows_ahead) : surplus[chosen];
        if (surplus[shard] < limit && is_in_commit(txn, table, shard, key, key_len))
            chosen = shard;
    }

    if (chosen >= 0) {
        surplus[chosen]++;
        surplus[drawn]--;
    }
    return chosen;
}
