/* kv_txn_check.c: the invariants of struct kv_txn, which hold whenever its session waits. */
#include <assert.h>

#include "storage/txn/gateway/kv_batch.h"

static void check_parts(const struct kv_txn *txn)
{
    /* The outcome is recorded in one of the participants (C3). */
    assert(!txn->n_parts == !kv_txn_find_part(txn, txn->anchor_group));

    for (uint32_t i = 0; i < txn->n_parts; i++) {
        const struct kv_part *part = &txn->parts[i];
        assert(kv_txn_find_part(txn, part->group) == part);
        assert(!part->incarnation == !part->lock_epoch); /* L3 */
        assert(!part->gate || part->gated); /* An abort would not release the table locks. */

        /* A buffered write is covered by a lock, and makes its group take part in the commit. */
        assert(!part->buffered.len || (part->incarnation && part->rows));
    }

    if (txn->writes.postponed) {
        const struct kv_part *part = kv_txn_find_part(txn, txn->writes.postponed->group);
        assert(part && part->rows);
    }
}

static void check_snapshot(const struct kv_txn *txn)
{
    /* A snapshot that the transaction keeps can neither move nor restart. */
    if (txn->options.isolation != KV_READ_COMMITTED)
        assert(!txn->reads.deferred && !txn->snapshot.n_pending);

    /* Garbage collection must spare what the first scan is going to read. */
    if (txn->reads.deferred)
        assert(txn->reads.oldest_ts && txn->reads.oldest_ts <= txn->reads.deferred->read_ts);

    /* Leaders take predicate locks exactly while the gateway will certify them. */
    assert((txn->options.isolation == KV_SERIALIZABLE) == (txn->ssi.serial != NULL));
    assert(txn->ssi.is_requested || (!txn->ssi.serial && !txn->ssi.safe_snapshot));
}

/* Binary search needs disjoint, ascending ranges, and the next write must be outside them. */
static void check_ranges(const struct kv_seq_range *ranges, size_t count, uint32_t seq)
{
    for (size_t i = 0; i < count; i++) {
        assert(ranges[i].from < ranges[i].to);
        assert(ranges[i].to <= (i + 1 < count ? ranges[i + 1].from : seq));
    }
}

/* A rollback expects both lists to begin with the newest entry, and lookups use their indexes. */
static void check_tables(const struct kv_txn *txn)
{
    for (const struct kv_held_table_lock *lock = txn->locks.tables; lock; lock = lock->next) {
        assert(!lock->next || lock->next->seq <= lock->seq);
        assert(kv_gate_held(txn, lock->storage, lock->mode));
    }

    for (const struct kv_private *table = txn->created.tables; table; table = table->next) {
        assert(!table->next || table->next->created_seq <= table->created_seq);
        assert(kv_txn_private(txn, table->id) == table);
    }
}

void kv_txn_check(const struct kv_txn *txn)
{
    /* Deadlock detection, recovery and new leaders find the transaction by its ID. */
    assert(intmap_get(&txn->core->txns, txn->id.number) == txn);
    assert(!txn->commit.has_begun || !txn->commit.doomed);

    const struct kv_txn_undo *undo = &txn->undo;
    assert(txn->used_seq <= txn->seq && undo->last_savepoint <= txn->seq);
    check_ranges(undo->voided, undo->n_void, txn->seq);
    check_ranges((const void *)undo->rolled_back.data,
                 undo->rolled_back.len / sizeof(struct kv_seq_range), txn->seq);

    check_parts(txn);
    check_snapshot(txn);
    check_tables(txn);
}
