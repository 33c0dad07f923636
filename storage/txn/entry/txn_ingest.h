/* txn_ingest.h: the annexes of a side tablet: rows of a big transaction in the form of their table.
 *
 * A side tablet (txn_spill.h) can hold anything, in a form of its own, so its rows have to be
 * written again after the commit. But most rows of a big transaction are written once and then left
 * alone. Those go to an *annex*: a tablet with the columns and the key of the one they are meant
 * for, one for each. After the commit every replica makes its annexes' files those of their tablets
 * (storage/lsm/lsm_ingest.h). transactions.md, B9 to B12, has the rules.
 *
 * Annex n, counted from 1, is shard n of the side tablet's storage; 'H' lists them. What the side
 * tablet has in a row's columns is in the timestamp here:
 *
 *     version  1 << 63 | sequence number << 31 | statements since its lock << 3 | lock mode
 *
 * In a SPILL entry with TXN_ANNEXES, an item LOCK_OP_ANNEX says where the rows with storage 0 go
 * that follow it:
 *
 *     storage  the side tablet's    shard  n
 *     data     u64 version | u64 storage | u16 shard of the tablet it is for | its schema, where
 *              the annex begins with this item
 *
 * In the last SETTLE entry such an item, without data, names an annex that is adopted.
 *
 * Invariant: a key is in an annex only with the first thing that its transaction spilled of it. So
 * it is there once, and what the side tablet has of it is newer.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_INGEST_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_INGEST_H

#include "base/arena.h"
#include "storage/txn/entry/txn_command.h"

enum { TXN_ANNEX_LOCK_AGE_MAX = (1 << 28) - 1 };

/* What a version says. */
struct txn_annex_version {
    uint32_t seq;   /* of the statement that wrote the row */
    uint32_t since; /* ... that locked it; at most TXN_ANNEX_LOCK_AGE_MAX earlier */
    uint8_t mode;   /* enum kv_lock_mode */
};
hlc_time txn_annex_ts(struct txn_annex_version version);
struct txn_annex_version txn_annex_version_of(hlc_time ts);

/* As 'H' lists it: TXN_ANNEX_BYTES, in this order. */
struct txn_annex {
    uint64_t storage;
    uint16_t shard;
    uint32_t first_seq, last_seq; /* bounds of the statements that wrote its rows */
};
/* 1 <= n <= held->n_annexes. */
struct txn_annex txn_annex_get(const struct txn_held *held, uint16_t n);
/* 0: that tablet has none. */
uint16_t txn_annex_find(const struct txn_held *held, uint64_t storage, uint16_t shard);

/* A copy of the list that can grow. */
struct txn_annexes {
    uint8_t bytes[TXN_ANNEXES_MAX * TXN_ANNEX_BYTES];
};
/* held->annexes points into `mem` afterwards. */
void txn_annexes_copy(struct txn_held *held, struct txn_annexes *mem);

/* An item LOCK_OP_ANNEX of a SPILL entry. */
struct txn_annex_head {
    uint16_t n;
    hlc_time ts;
    uint64_t storage;
    uint16_t shard;
    const uint8_t *schema; /* decoded only; encoded as that of the tablet it is for */
    size_t schema_len;
};
/* schema: NULL, unless the annex begins here. */
void txn_annex_head_put(struct buf *out, uint64_t side, const struct txn_annex_head *head,
                        const struct kv_schema *schema);
bool txn_annex_head_decode(const struct txn_item *item, struct txn_annex_head *out);
/* Notes that rows follow the head, in a list that was copied to `mem`. A head whose number is the
 * next one adds an annex. False: it is neither that nor one of the list. */
bool txn_annexes_note(struct txn_held *held, struct txn_annexes *mem,
                      const struct txn_annex_head *head);
/* That of the annex which begins with the head. NULL: malformed. */
const struct kv_schema *txn_annex_schema(const struct txn_annex_head *head, uint64_t side,
                                         struct arena *arena);

#endif
