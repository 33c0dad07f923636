/* kv_write_many.h: writes to a table and its indexes in as few round trips as possible
 * (transactions.md, W1 to W6).
 *
 * These functions are only a faster way to make a series of kv_write calls. They may leave any rows
 * unwritten, and the caller then writes those with kv_write.
 */
#ifndef CAIRN_STORAGE_KV_WRITE_MANY_H
#define CAIRN_STORAGE_KV_WRITE_MANY_H

#include "storage/kv.h"

/* Describes how a write can interact with other transactions. */
enum kv_write_kind : uint8_t {
    /* Another transaction may hold the same key, as in an INSERT. */
    KV_WRITE_CONTENDED,
    /* The keys belong to rows that the transaction has locked, but other transactions must notice
     * the write at once, as for an entry of a unique index. */
    KV_WRITE_LOCKED,
    /* The keys are locked rows or their entries in a non-unique index. */
    KV_WRITE_BUFFERABLE,
    /* The keys are newly drawn row IDs, and the table has no index (W13). */
    KV_WRITE_NEW_ROWS,
};

struct kv_listed_write {
    struct kv_write write; /* At least one row, with wait = KV_WAIT and no read_ts. */
    enum kv_write_kind kind;
    /* One enum kv_row_result for each row. KV_ROW_SKIPPED means that the row was not written. */
    uint8_t *results;
};

/* Returns whether kv_write_many can save round trips for this table. */
bool kv_may_write_many(const struct kv_txn *txn, const struct kv_schema *table);
/* Performs the writes, which must belong to one table and its indexes. Rows are written in the
 * order of the list within each Raft group, and a group stops after a write with an existing key.
 * `statement_seq` is the read_seq of the statement if the list holds all that it writes for these
 * rows, which allows buffering. Otherwise it is 0. */
int kv_write_many(struct task *task, struct kv_txn *txn, const struct kv_listed_write *writes,
                  uint32_t count, uint32_t statement_seq, struct err *err) MUST_CHECK;
/* Sends all writes that the gateway still holds to the leaders. It must be called before the
 * transaction's rows are read on another core or node, and also enrolls a SERIALIZABLE transaction
 * for such reads (transactions.md, V10). It does nothing if `txn` is NULL. */
int kv_flush_writes(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;

/* Declares that the statement that began last may wait, or leave a row unchanged, after it has
 * locked the row. Its further locks announce no writes (W4). */
void kv_forgo_announcements(struct kv_txn *txn);
/* Declares that the statement that began last may wait after a row has failed its recheck. Its
 * further locks announce no writes for rows that have changed since they were read (W4). */
void kv_expect_further_waits(struct kv_txn *txn);
/* Adds to the number of ranges that the transaction has locked in bulk for exclusion constraints,
 * and returns the sum. */
uint64_t kv_count_ranges(struct kv_txn *txn, uint32_t count);
/* Returns a counter that increases for each row that is locked for writing (W4), and decreases when
 * such a row is written. It is 0 if `txn` is NULL. */
int64_t kv_announced_rows(const struct kv_txn *txn);
/* If the counter is above `before`, its value when the statement began to run, tells the leaders
 * that the remaining rows are only locked, so that an INSERT of their keys does not wait. */
void kv_withdraw_announcements(struct task *task, struct kv_txn *txn, int64_t before);

/* Declares that kv_commit directly follows the transaction's first statement. */
void kv_txn_expect_commit(struct kv_txn *txn);
/* Returns whether the writes may be postponed and sent with COMMIT. That requires
 * kv_txn_expect_commit, and a few small writes that are the transaction's first and go to one Raft
 * group. The caller must know that the statement neither reads nor writes anything after them. */
bool kv_may_postpone_writes(struct kv_txn *txn, const struct kv_listed_write *writes,
                            uint32_t count);
/* Postpones the writes, for which kv_may_postpone_writes must be true. `violations` has one error
 * for each row of the KV_INSERT writes, in order. If the key of a row exists, kv_commit fails with
 * the error of the first such row. */
void kv_postpone_writes(struct kv_txn *txn, const struct kv_listed_write *writes, uint32_t count,
                        const struct err *violations);
bool kv_has_postponed_writes(const struct kv_txn *txn);
/* Sends the postponed writes, if any, together with COMMIT, and waits for the outcome. kv_commit
 * must be called next and reports the outcome. A separate call lets the session show the
 * transaction as waiting while a write waits for a lock. */
void kv_send_postponed_commit(struct task *task, struct kv_txn *txn);

#endif
