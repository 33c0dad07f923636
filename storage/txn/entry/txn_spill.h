/* txn_spill.h: the side tablet of a big transaction: its provisional rows ahead of its commit.
 *
 * The rows of a transaction lie in the memory of the groups' leaders until they commit. One that
 * has more than a few megabytes in a group spills them there: numbered log entries (TXN_SPILL) put
 * them into a tablet of the transaction's own, on every replica, and the lock table forgets them.
 * The entry that commits or prepares names the side tablet, its number of batches and the sequence
 * ranges that were rolled back, and is refused where one is missing. From the commit on the rows
 * are read out of the side tablet and written home, again in entries of bounded size, while locks
 * stay and readers read them where they are (txn_settle.c). An abort drops the tablet. Rows that
 * are written only once lie in annexes instead, whose files go home as they are (txn_ingest.h).
 *
 *     active ── spill ──> 'H' open ── COMMIT, resolve ──> 'H' with ts ── settle, last ──> gone
 *                            └── resolve (aborted), SPILL_DROP ──> gone
 *
 * A side tablet has one row a key and version, for all storages of the group:
 *
 *     key    storage (INT64), shard (INT32), key bytes (BYTES)
 *     row    4: INT64, sequence number << 16 | lock mode << 8 | enum lock_op
 *            5: BYTES, the row, or the key it moved to; absent when empty
 *            6: INT64, sequence number the lock was taken at; absent when that is the version's
 *     version  1 << 63 | sequence number << 31 | batch: above every threshold of collection, in
 *            the order of writing
 *
 * This file: forms, and scans over one. Pure but for reading. Where the rules live:
 * txn_eval_spill.c (filling, meeting locks), txn_scan.c (reading), txn_apply.c, txn_settle.c.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_SPILL_H
#define CAIRN_STORAGE_TXN_TXN_SPILL_H

#include "storage/kv.h"
#include "storage/lsm/lsm.h"
#include "storage/txn/entry/txn_command.h"

enum { TXN_SPILL_BATCH_BITS = 31, TXN_SPILL_COLUMNS = 6 };

static inline hlc_time txn_spill_ts(uint32_t seq, uint32_t batch)
{
    return UINT64_C(1) << 63 | (uint64_t)seq << TXN_SPILL_BATCH_BITS | batch;
}

struct txn_spill_schema {
    struct kv_schema schema;
    struct kv_column columns[TXN_SPILL_COLUMNS];
    struct kv_key_part key[3];
    uint32_t group;
};
/* home is 0: no table has that. Valid as long as `mem`. */
const struct kv_schema *txn_spill_schema(struct txn_spill_schema *mem, uint64_t storage);

void txn_spill_key(struct buf *out, uint64_t storage, uint16_t shard, const void *key,
                   uint32_t key_len);
/* Another key of the same storage and shard, in its place. */
void txn_spill_key_anew(struct buf *side_key, const void *key, uint32_t key_len);
void txn_spill_row(struct buf *out, uint32_t seq, uint32_t since, uint8_t mode, uint8_t op,
                   const void *data, uint32_t len);
uint32_t txn_spill_row_since(const void *row, size_t len);
uint32_t txn_spill_row_seq(const void *row, size_t len);
/* Appends the `data` that txn_spill_row has encoded. */
void txn_spill_row_data(const void *row, size_t len, struct buf *out);

/* The item of a commit or prepare: storage, batches, voided ranges. */
void txn_spill_item_put(struct buf *out, uint64_t storage, uint32_t batches,
                        const struct kv_seq_range *voided, uint16_t n_void);
bool txn_spill_item_decode(const struct txn_item *item, struct txn_held *out);
struct kv_seq_range *txn_held_voided(const struct txn_held *held, struct arena *arena);

/* What a reading sees of a side tablet: of each key the newest version below read_seq that was not
 * rolled back. */
struct txn_spill_read {
    uint32_t read_seq; /* UINT32_MAX: all */
    uint16_t n_void;
    const struct kv_seq_range *voided; /* borrowed until the scan is closed */
};

struct txn_spill_found {
    uint64_t storage;
    uint16_t shard;
    uint8_t mode;
    uint8_t op; /* enum lock_op; never NONE from a scan */
    uint32_t span;
    uint32_t key_len, data_len;
    const uint8_t *key, *data; /* valid until the next step */
};

struct txn_spill_scan;
/* Rows of (storage, shard) in the spans, in their order; storage 0: everything. Takes the
 * snapshot. Spans are copied. */
int txn_spill_scan_open(struct task *task, struct lsm_snapshot *take_snapshot, uint64_t side,
                        uint64_t storage, uint16_t shard, const struct kv_span *spans,
                        uint32_t n_spans, bool reverse, const struct txn_spill_read *read,
                        struct txn_spill_scan **out, struct err *err) MUST_CHECK;
/* The same for the annex of (storage, shard). Of `rows` count the schema, row_columns, the spans
 * and their direction; what it points to is borrowed. */
int txn_spill_annex_open(struct task *task, struct lsm_snapshot *take_snapshot, uint64_t storage,
                         uint16_t shard, const struct lsm_scan_spec *rows,
                         const struct txn_spill_read *read, struct txn_spill_scan **out,
                         struct err *err) MUST_CHECK;
/* The row the scan stands at, NULL at the end; stays there until txn_spill_scan_next. */
int txn_spill_scan_at(struct task *task, struct txn_spill_scan *scan,
                      const struct txn_spill_found **out, struct err *err) MUST_CHECK;
void txn_spill_scan_next(struct txn_spill_scan *scan);
void txn_spill_scan_close(struct txn_spill_scan *scan);

#endif
