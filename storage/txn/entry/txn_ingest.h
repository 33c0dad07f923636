/* txn_ingest.h: ingest tablets, which hold spilled rows of a large transaction in the format of
 * their target table.
 *
 * A spill tablet (txn_spill.h) can hold rows of any table in a generic format, so its rows must be
 * rewritten after the commit. Most rows of a large transaction, however, are written only once.
 * These go to an ingest tablet, which has the same columns and key as the target tablet. There is
 * one ingest tablet per target tablet. After the commit, every replica moves the files of each
 * ingest tablet into its target (storage/lsm/transfer/lsm_ingest.h). The rules are in
 * transactions.md, B9 to B12.
 *
 * Ingest tablet n, counted from 1, is shard n of the spill tablet's physical table. The
 * transaction's 'H' record in the state store lists them. The metadata that a spill tablet stores
 * in extra columns is packed into the row's timestamp here:
 *
 *     version  1 << 63 | sequence number << 31 | statements since its lock << 3 | lock mode
 *
 * In a SPILL entry with the flag TXN_ANNEXES, a LOCK_OP_ANNEX item is a header. It names the ingest
 * tablet for the following rows whose `storage` is 0:
 *
 *     storage  the ID of the spill tablet
 *     shard    n
 *     data     u64 version | u64 storage | u16 shard of the target tablet |
 *              the target's schema, if this item creates the ingest tablet
 *
 * In the last SETTLE entry, a LOCK_OP_ANNEX item without data names a tablet whose files are to be
 * ingested.
 *
 * Invariant: an ingest tablet holds only the first version of a key that the transaction spilled.
 * Each key therefore occurs in it at most once, and any version in the spill tablet is newer.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_INGEST_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_INGEST_H

#include "base/arena.h"
#include "storage/txn/entry/txn_command.h"

enum { TXN_INGEST_LOCK_AGE_MAX = (1 << 28) - 1 };

/* The metadata that is packed into the timestamp of an uncommitted row in an ingest tablet (a
 * transaction's private tablet in the target table's format). */
struct txn_ingest_version {
    uint32_t seq; /* The sequence number of the statement that wrote the row. */
    /* The sequence number of the statement that locked the row. It is at most
     * TXN_INGEST_LOCK_AGE_MAX below `seq`. */
    uint32_t since;
    uint8_t mode; /* An enum kv_lock_mode. */
};
hlc_time txn_ingest_ts(struct txn_ingest_version version);
struct txn_ingest_version txn_ingest_version_of(hlc_time ts);

/* Describes one ingest tablet, a private tablet whose files the target tablet takes over after the
 * commit. The transaction's replicated spill record (key 'H') stores these fields in this order, in
 * TXN_ANNEX_BYTES bytes. */
struct txn_ingest {
    uint64_t storage;
    uint16_t shard;
    /* The smallest and largest sequence numbers of the statements that wrote rows to this tablet.
     */
    uint32_t first_seq, last_seq;
};
/* Returns element `n` of the transaction's list of ingest tablets (private tablets for its spilled
 * rows). `n` must be between 1 and the length of the list, held->n_annexes. */
struct txn_ingest txn_ingest_get(const struct txn_held *held, uint16_t n);
/* Returns the number of the transaction's private ingest tablet that collects rows for the given
 * target tablet, or 0 if there is none. */
uint16_t txn_ingest_find(const struct txn_held *held, uint64_t storage, uint16_t shard);

/* Memory for a copy of a transaction's encoded list of struct txn_ingest, with room for the list to
 * grow. */
struct txn_ingests {
    uint8_t bytes[TXN_ANNEXES_MAX * TXN_ANNEX_BYTES];
};
/* Copies the transaction's encoded list of struct txn_ingest (held->annexes) into `mem`, and makes
 * held->annexes point to the copy. */
void txn_ingests_copy(struct txn_held *held, struct txn_ingests *mem);

/* A header item (LOCK_OP_ANNEX) in a SPILL log entry. It names the transaction's private ingest
 * tablet that receives the rows after it. */
struct txn_ingest_head {
    uint16_t n;
    hlc_time ts;
    uint64_t storage;
    uint16_t shard;
    /* The encoded schema of the target tablet. Only txn_ingest_head_decode sets this field. */
    const uint8_t *schema;
    size_t schema_len;
};
/* Appends a header item to the SPILL log entry in `out`. `side` is the physical table ID that the
 * transaction's private tablets share. `schema` must be NULL unless this header creates the private
 * tablet that it names. */
void txn_ingest_head_put(struct buf *out, uint64_t side, const struct txn_ingest_head *head,
                         const struct kv_schema *schema);
bool txn_ingest_head_decode(const struct txn_item *item, struct txn_ingest_head *out);
/* Updates the transaction's list of private ingest tablets for the rows that follow the header
 * `head` in a log entry. The list must have been copied to `mem`. If the tablet number head->n is
 * one past the end of the list, a tablet is added. Returns false if head->n is neither that number
 * nor in the list. */
bool txn_ingests_note(struct txn_held *held, struct txn_ingests *mem,
                      const struct txn_ingest_head *head);
/* Returns the schema of the private ingest tablet that the log entry header `head` creates, or NULL
 * if the header is malformed. `side` becomes the schema's physical table ID. */
const struct kv_schema *txn_ingest_schema(const struct txn_ingest_head *head, uint64_t side,
                                          struct arena *arena);

#endif
