#include "storage/txn/leader/txn_follower_check.h"

#include "storage/tablet/group_follower.h"
#include "storage/txn/entry/txn_table_hold.h"

/* Returns whether a replicated table lock keeps readers away from the table (S11). */
static bool is_locked(const struct txn_group *g, uint64_t table)
{
    struct group_state_iter it;
    struct group_state_item state;
    struct txn_command kept;
    struct txn_item item;
    group_state_seek(g->group, &it, "K", 1, NULL, 0);
    while (group_state_next(&it, &state)) {
        if (!txn_command_decode(state.value, state.value_len, &kept) || !(kept.flags & TXN_GATES))
            continue;
        for (uint32_t i = 0; i < kept.n_items && txn_item_take(&kept.items, &item); i++)
            if (item.storage == table && lock_tables_conflict(item.mode, KV_ACCESS_SHARE))
                return true;
    }
    return false;
}

/* Bulk-loaded rows are below every snapshot, so a tablet may have rows before its creation has been
 * applied (B6), and at timestamps before its creation (S18). */
static bool existed_at(const struct txn_group *g, uint64_t storage, hlc_time ts)
{
    uint8_t made;
    return !txn_state_bulk(g->group, storage, NULL) &&
           txn_state_young(g->group, storage, &made) <= ts;
}

bool txn_follower_has_rows(struct txn_group *g, const struct kv_schema *schema, uint16_t shard,
                           hlc_time ts)
{
    uint64_t index;
    if (!closed_covers(&g->closed, schema->home, ts, &index) || !group_has_applied(g->group, index))
        return false;

    /* The minor version must match too. An index that is built concurrently is incomplete until the
     * entry that raises it has been applied (S17). */
    const struct kv_schema *stored = group_tablet_schema(g->group, schema->id, shard);
    if (!stored || stored->version != schema->version)
        return false;

    bool has_history = ts >= group_gc_threshold(g->group) &&
                       !txn_table_has_gap(g->group, schema->id, ts, ts) &&
                       existed_at(g, schema->id, ts);
    return has_history && !is_locked(g, schema->home);
}

bool txn_follower_can_read(struct txn_group *g, const struct kv_read *read,
                           const struct kv_schema *schema, uint16_t shard, hlc_time *limit)
{
    uint32_t group = group_id(g->group);
    if (!kv_read_is_opened(read, group) || !txn_follower_has_rows(g, schema, shard, read->read_ts))
        return false;

    /* These transactions were prepared at or below the snapshot, and may have been acknowledged
     * before it. Because the snapshot is closed, those that wrote the table are resolved here. */
    *limit = read->read_ts;
    for (uint32_t i = 0; i < read->n_pending; i++) {
        const struct kv_pending *pending = &read->pending[i];
        struct txn_command prepared;
        hlc_time ts;
        if (pending->group != group || txn_state_prepared(g->group, &pending->txn, &prepared))
            continue;
        if (!txn_group_outcome(g, &pending->txn, &ts))
            return false;
        *limit = ts > *limit ? ts : *limit;
    }
    return !read->n_pending || !txn_table_has_gap(g->group, schema->id, read->read_ts, *limit);
}
