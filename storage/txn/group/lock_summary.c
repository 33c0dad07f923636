/* lock_summary.c: maintains and reads the counts of a lock table's summary. */
#include "storage/txn/group/lock_summary.h"

#include <assert.h>

#include "base/hash.h"
#include "storage/txn/entry/txn_command.h"

static uint64_t hash_tablet(storage_id storage, uint16_t shard)
{
    return hash_u64(storage << 16 | shard, 0);
}

static size_t tablet_slot(storage_id storage, uint16_t shard)
{
    return hash_tablet(storage, shard) % SUMMARY_TABLET_SLOTS;
}

static bool is_zero(const _Atomic uint32_t *count)
{
    return !atomic_load_explicit(count, memory_order_acquire);
}

void lock_summary_add(_Atomic uint32_t *count, int change)
{
    uint32_t old = atomic_load_explicit(count, memory_order_relaxed);
    assert(old || change > 0);
    atomic_store_explicit(count, old + (uint32_t)change, memory_order_release);
}

uint16_t lock_summary_key_slot(storage_id storage, uint16_t shard, const void *key,
                               uint32_t key_len)
{
    return (uint16_t)(hash_bytes(key, key_len, hash_tablet(storage, shard)) % SUMMARY_KEY_SLOTS);
}

void lock_summary_count_tablet(struct lock_summary *summary, storage_id storage, uint16_t shard,
                               int change)
{
    _Atomic uint32_t *counts = shard == LOCK_SHARD_CHANGES ? summary->tables : summary->tablets;
    lock_summary_add(&counts[tablet_slot(storage, shard)], change);
}

void lock_summary_begin_txn(struct lock_summary *summary, uint64_t incarnation)
{
    atomic_store_explicit(&summary->incarnations[incarnation % SUMMARY_TXN_SLOTS], incarnation,
                          memory_order_release);
}

void lock_summary_end_txn(struct lock_summary *summary, uint64_t incarnation)
{
    if (lock_summary_has_txn(summary, incarnation))
        atomic_store_explicit(&summary->incarnations[incarnation % SUMMARY_TXN_SLOTS], 0,
                              memory_order_release);
}

bool lock_summary_is_table_free(const struct lock_summary *summary, storage_id storage)
{
    return is_zero(&summary->tables[tablet_slot(storage, LOCK_SHARD_CHANGES)]);
}

bool lock_summary_are_spans_free(const struct lock_summary *summary, storage_id storage,
                                 uint16_t shard, const struct kv_span *spans, uint32_t span_count)
{
    uint32_t checked_count =
        is_zero(&summary->tablets[tablet_slot(storage, shard)]) ? 0 : span_count;
    for (const struct kv_span *span = spans; span < spans + checked_count; span++) {
        if (!span->point)
            return false;
        uint16_t slot = lock_summary_key_slot(storage, shard, span->start, span->start_len);
        if (!is_zero(&summary->keys[slot]))
            return false;
    }
    /* This comes last, because the reader's own rows may have been spilled in the meantime. */
    return is_zero(&summary->spilled_count);
}

bool lock_summary_has_txn(const struct lock_summary *summary, uint64_t incarnation)
{
    return incarnation ==
           atomic_load_explicit(&summary->incarnations[incarnation % SUMMARY_TXN_SLOTS],
                                memory_order_acquire);
}
