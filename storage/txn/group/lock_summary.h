/* lock_summary.h: what other cores may know of a lock table (transactions.md, R24).
 *
 * The summary counts the rows of the lock table by the hashes of their keys and of their tablets.
 * A count of zero proves that no such row exists, and any other count proves nothing. Only the
 * group's core changes the summary, and every core reads it without a lock.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_LOCK_SUMMARY_H
#define CAIRN_STORAGE_TXN_GROUP_LOCK_SUMMARY_H

#include <stdatomic.h>

#include "storage/kv.h"

enum { SUMMARY_KEY_SLOTS = 8192, SUMMARY_TABLET_SLOTS = 512, SUMMARY_TXN_SLOTS = 1024 };

struct lock_summary {
    _Atomic uint32_t keys[SUMMARY_KEY_SLOTS];
    _Atomic uint32_t tablets[SUMMARY_TABLET_SLOTS]; /* The tablets that have any row. */
    _Atomic uint32_t spilled_count;                 /* The transactions with a spill tablet. */
    /* The physical tables that have a table lock or a schema change. */
    _Atomic uint32_t tables[SUMMARY_TABLET_SLOTS];
    /* The incarnations (L3) of running transactions. A newer one replaces an older one. */
    _Atomic uint64_t incarnations[SUMMARY_TXN_SLOTS];
    /* The transactions that a new snapshot may have to list (R4). */
    _Atomic uint32_t undecided_count;
};

/* ---- on the group's core ---- */

/* Adds `change`, which is 1 or -1, to one of the summary's counts. */
void lock_summary_add(_Atomic uint32_t *count, int change);
/* Returns the index of the key's count in `keys`. */
uint16_t lock_summary_key_slot(storage_id storage, uint16_t shard, const void *key,
                               uint32_t key_len);
/* Counts a tablet that has got its first row (1) or lost its last one (-1). The shard
 * LOCK_SHARD_CHANGES stands for the table's locks. */
void lock_summary_count_tablet(struct lock_summary *summary, storage_id storage, uint16_t shard,
                               int change);
void lock_summary_begin_txn(struct lock_summary *summary, uint64_t incarnation);
void lock_summary_end_txn(struct lock_summary *summary, uint64_t incarnation);

/* ---- on any core ---- */

/* Returns true only if the table has no table lock and no schema change. */
bool lock_summary_is_table_free(const struct lock_summary *summary, storage_id storage);
/* Returns true only if no transaction has locked or written a key in the spans. */
bool lock_summary_are_spans_free(const struct lock_summary *summary, storage_id storage,
                                 uint16_t shard, const struct kv_span *spans, uint32_t span_count);
/* Returns true only if the transaction with this incarnation still has its locks. */
bool lock_summary_has_txn(const struct lock_summary *summary, uint64_t incarnation);

#endif
