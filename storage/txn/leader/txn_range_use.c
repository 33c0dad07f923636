/* txn_range_use.c: finds what keeps a key range in its group (ranges.md, N5). */
#include "storage/txn/leader/txn_range_move.h"

static bool has_row_locks(const struct txn_group *g, storage_id storage, uint16_t shard,
                          const struct kv_span *span)
{
    const struct lock_row *row =
        lock_table_seek(&g->locks, storage, shard, span->start, span->start_len);
    return row && (!span->end || key_compare(row->key, row->key_len, span->end, span->end_len) < 0);
}

/* The target's floor covers a READ ONLY transaction, whose position is its snapshot (N13). */
static bool has_predicate_locks(const struct txn_group *g, storage_id storage,
                                const struct kv_span *span)
{
    list_each(struct serial_txn, txn, &g->serial.open, link)
    {
        if (!txn->read_only &&
            (span_set_has(&txn->reads, storage, span) || span_set_has(&txn->writes, storage, span)))
            return true;
    }
    return false;
}

bool txn_range_is_in_use(struct txn_group *g, const struct kv_schema *schema, uint16_t shard,
                         const struct kv_span *span)
{
    return has_row_locks(g, schema->id, shard, span) || has_predicate_locks(g, schema->id, span) ||
           !list_is_empty(&g->locks.spilled) || g->backfills;
}
