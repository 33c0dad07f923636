/* txn_range_use.c: finds what keeps a key range in its group (ranges.md, N5). */
#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/txn_spill_tablet.h"
#include "storage/txn/leader/txn_backfill.h"
#include "storage/txn/leader/txn_key_check.h"
#include "storage/txn/leader/txn_range_move.h"
#include "storage/txn/leader/txn_spill_direct.h"

/* After a pin has delayed a move, the group grants no new ones for this long. */
#define UNPINNED_NS (UINT64_C(60000) * TXN_MS)

static bool has_row_locks(const struct txn_group *g, storage_id storage, uint16_t shard,
                          const struct kv_span *span)
{
    const struct lock_row *row =
        lock_table_seek(&g->locks, storage, shard, span->start, span->start_len);
    return row && txn_span_has_key(span, row->key, row->key_len);
}

/* A transaction with a stamp may not ask this leader again, so it cannot follow a move (N13). */
static bool has_predicate_locks(const struct txn_group *g, storage_id storage,
                                const struct kv_span *span)
{
    list_each(struct serial_txn, txn, &g->serial.open, link)
    {
        if (txn->phase == SERIAL_STAMPED &&
            (span_set_has(&txn->reads, storage, span) || span_set_has(&txn->writes, storage, span)))
            return true;
    }
    return false;
}

/* ---- large transactions ---- */

static bool has_claimed(const struct txn_claim *claim, const struct kv_range *range)
{
    for (uint32_t i = 0; claim && claim->storage == range->storage && i < claim->n; i++) {
        const struct txn_claim_row *row = claim->sorted[i];
        if (row->shard == range->shard && txn_span_has_key(&range->span, row->key, row->key_len))
            return true;
    }
    return false;
}

/* The answer comes from the memtables and the bounds of the files, so it needs no I/O. */
static bool may_have_spilled(const struct txn_group *g, const struct lock_txn *txn,
                             const struct kv_range *range)
{
    const struct kv_span *span = &range->span;
    struct lsm *ingest = txn_find_ingest_tablet(g, txn, range->storage, range->shard);
    if (ingest && lsm_may_hold(ingest, span->start, span->start_len, span->end, span->end_len, 0))
        return true;

    struct lsm *spill = group_tablet(g->group, txn->spill, 0);
    if (!spill || !(txn->spill_mask & lock_spill_bit(range->storage, range->shard)))
        return false;

    struct buf first = {0}, last = {0};
    txn_spill_key(&first, range->storage, range->shard, span->start, span->start_len);
    if (span->end)
        txn_spill_key(&last, range->storage, range->shard, span->end, span->end_len);
    else
        txn_spill_key(&last, range->storage, (uint16_t)(range->shard + 1), "", 0);
    bool may_have =
        lsm_may_hold(spill, first.data, (uint32_t)first.len, last.data, (uint32_t)last.len, 0);
    buf_done(&first);
    buf_done(&last);
    return may_have;
}

static bool has_spilled_locks(const struct txn_group *g, const struct kv_range *range)
{
    list_each(struct lock_txn, txn, &g->locks.spilled, spill_link)
    {
        if (has_claimed(txn->claim, range) || may_have_spilled(g, txn, range))
            return true;
    }
    return false;
}

/* ---- uses without a lock ---- */

static bool pins_indexes(const struct lock_txn *txn, storage_id table)
{
    bool may_buffer = txn->phase == LOCK_ACTIVE && !txn->parked;
    if (!may_buffer || (txn->pinned_table != table && txn->pinned_table != LOCK_ANY_TABLE))
        return false;

    for (uint32_t i = 0; i < txn->n_uses; i++)
        if (txn->uses[i].storage == table)
            return true;
    return txn->uses_unknown;
}

/* W3. Overlapping writers could keep an index in place forever, so later ones get no pins. */
static bool is_pinned_index(struct txn_group *g, const struct kv_schema *schema)
{
    for (size_t i = 0; schema->id != schema->home && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && pins_indexes(txn, schema->home)) {
            g->unpinned_until_ns = env_mono_ns(g->kv->env) + UNPINNED_NS;
            return true;
        }
    }
    return false;
}

bool txn_range_is_in_use(struct txn_group *g, const struct kv_schema *schema, uint16_t shard,
                         const struct kv_span *span)
{
    struct kv_range range = {schema->id, shard, group_id(g->group), *span};
    bool is_locked = has_row_locks(g, schema->id, shard, span) || has_spilled_locks(g, &range) ||
                     has_predicate_locks(g, schema->id, span) ||
                     txn_backfill_is_latched(g, schema->id, shard, NULL, 0);
    return is_locked || txn_key_check_has_admitted(g, &range) || is_pinned_index(g, schema);
}
