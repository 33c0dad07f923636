/* txn_spill_tablet.h: lets a leader find the rows that a large transaction has spilled (moved out
 * of the in-memory lock table), and build the log entries that spill more.
 *
 * Spilled rows are stored in private tablets of the transaction. Its spill tablet holds rows of any
 * table (txn_spill.h), and each of its ingest tablets holds rows in the format of one target tablet
 * (txn_ingest.h). These functions never wait. They may yield while copying a long row, but only if
 * the entry's buffer has a task.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_TXN_SPILL_TABLET_H
#define CAIRN_STORAGE_TXN_GROUP_TXN_SPILL_TABLET_H

#include "storage/txn/entry/txn_ingest.h"
#include "storage/txn/group/txn_group.h"

/* Returns the transaction's ingest tablet (the private tablet that collects its rows in the table's
 * own format) for the given shard, or NULL if it has none. The pointer is valid until the fiber
 * next waits. */
struct lsm *txn_find_ingest_tablet(const struct txn_group *g, const struct lock_txn *txn,
                                   uint64_t storage, uint16_t shard);

/* Returns whether a transaction's private tablet is so large that the target table should take over
 * its files after the commit. The rows of a small tablet are cheaper to send through the Raft log.
 */
bool txn_spill_tablet_is_large(const struct kv *kv, const struct lsm *lsm);

/* A write or lock of one row that is about to be spilled from the leader's memory to a private
 * tablet. */
struct txn_spilled_row {
    uint64_t storage;
    uint16_t shard;
    const uint8_t *key, *data;
    uint32_t key_len, data_len;
    uint8_t op; /* An enum lock_op. LOCK_OP_NONE means that the row is only locked. */
    struct txn_ingest_version version;
    /* Whether this is the only version of the row that the transaction has spilled, in earlier
     * entries or in this one. */
    bool is_first;
};

/* A builder for a SPILL log entry, which moves rows of a large transaction from the leader's memory
 * to private tablets. */
struct txn_spill_entry {
    struct txn_group *g;
    struct buf command;
    uint32_t n_items;
    /* The transaction's spill state as it will be after the entry is applied. */
    struct txn_held held;
    struct txn_ingests annexes;
    /* The last header item written to the entry. It names the private tablet (txn_ingest.h) that
     * receives the rows after it. head.n is 0 if no header was written. */
    struct txn_ingest_head head;
    /* The encoded key of the last row written to the transaction's spill tablet. That row belongs
     * to the table `key_storage` and the shard `key_shard`. */
    struct buf side_key;
    uint64_t key_storage;
    uint16_t key_shard;
};
/* Starts the entry for the transaction's next batch of spilled rows. If `task` is not NULL, that
 * task yields while long rows are copied into the entry. */
void txn_spill_entry_init(struct txn_spill_entry *e, struct task *task, struct txn_group *g,
                          const struct lock_txn *txn);
/* Adds a row to the SPILL entry. If the row qualifies (transactions.md, B9), it goes to a private
 * tablet in its table's own format (an ingest tablet). Otherwise it goes to the transaction's
 * general spill tablet. */
void txn_spill_entry_put(struct txn_spill_entry *e, const struct txn_spilled_row *row);
/* Finishes the entry. Afterwards e->command is ready to be proposed. */
void txn_spill_entry_end(struct txn_spill_entry *e);
void txn_spill_entry_done(struct txn_spill_entry *e);

#endif
