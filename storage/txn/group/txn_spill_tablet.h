/* txn_spill_tablet.h: where a leader finds what a big transaction has spilled, and how it adds to
 * it.
 *
 * That is the side tablet (txn_spill.h) and its annexes (txn_ingest.h). Nothing here waits, but
 * that long rows are copied in turns where the entry's buffer has a task.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_TXN_SPILL_TABLET_H
#define CAIRN_STORAGE_TXN_GROUP_TXN_SPILL_TABLET_H

#include "storage/txn/entry/txn_ingest.h"
#include "storage/txn/group/txn_group.h"

/* The transaction's annex for a tablet; NULL: it has none. Valid until the next wait. */
struct lsm *txn_side_annex(const struct txn_group *g, const struct lock_txn *txn, uint64_t storage,
                           uint16_t shard);

/* An annex is worth files of its own; a small one costs less in the log. */
bool txn_side_is_large(const struct kv *kv, const struct lsm *lsm);

/* What a transaction did to a row. */
struct txn_side_row {
    uint64_t storage;
    uint16_t shard;
    const uint8_t *key, *data;
    uint32_t key_len, data_len;
    uint8_t op; /* enum lock_op; NONE: it is only locked */
    struct txn_annex_version version;
    bool is_first; /* nothing of the row was spilled before, and nothing else is now */
};

/* A SPILL entry in the making. */
struct txn_side_entry {
    struct txn_group *g;
    struct buf command;
    uint32_t n_items;
    struct txn_held held; /* as it will be once the entry is applied */
    struct txn_annexes annexes;
    struct txn_annex_head head; /* the last one written; n = 0: none */
    struct buf side_key;        /* the last one written, of a row of: */
    uint64_t key_storage;
    uint16_t key_shard;
};
/* The transaction's next batch. task: NULL, or who gives way while the entry grows long. */
void txn_side_entry_init(struct txn_side_entry *e, struct task *task, struct txn_group *g,
                         const struct lock_txn *txn);
/* Into an annex where that may be (B9), else into the side tablet. */
void txn_side_entry_put(struct txn_side_entry *e, const struct txn_side_row *row);
/* e->command is complete afterwards. */
void txn_side_entry_end(struct txn_side_entry *e);
void txn_side_entry_done(struct txn_side_entry *e);

#endif
