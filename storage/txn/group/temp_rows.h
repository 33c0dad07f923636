/* temp_rows.h: stores the rows of one temporary table or index (storage/kv_temp.h) and implements
 * their rollback.
 *
 * There is only one writer, and it puts row versions directly into a tablet (lsm/lsm_temp.h).
 * Timestamps are not clock values. They count the table's own writes:
 *
 *     base of the writing transaction + (its sequence number << 16) + a count of rows
 *
 * Each read snapshot and each savepoint therefore corresponds to one timestamp, and a commit needs
 * no work.
 *
 * A rollback only records the timestamp from which versions are invalid (`void_from`), so it cannot
 * wait or fail. Readers read below that timestamp. The next write first covers the invalid versions
 * by writing the previous value of each of their keys again. The keys come from the `recent` list
 * if they are few and recent, and otherwise from a scan of the tablet.
 *
 * Files are written with the columns of their tablet. A change of columns therefore forks a new
 * tablet, and the old tablet is kept for as long as a rollback could return to it.
 *
 * Invariants:
 * 1. While void_from is set, only covering versions are written. They all have the timestamp
 *    cover_ts, which equals last_ts.
 * 2. `recent` has the key of every version from recent_from on, except covered and covering
 *    versions.
 * 3. The timestamp of a covering version belongs to a sequence number that is rolled back.
 *
 * All functions must be called on the session's core.
 */
#ifndef CAIRN_STORAGE_TXN_TEMP_ROWS_H
#define CAIRN_STORAGE_TXN_TEMP_ROWS_H

#include "base/buf.h"
#include "storage/lsm/lsm.h"
#include "storage/txn/entry/kv_read.h"

struct temp_form;

struct temp_rows {
    struct lsm_node *node;
    struct mem_account *account;
    struct temp_form *form; /* The newest schema version and its tablet. */
    /* The timestamp from which the writing transaction's row versions are numbered, or 0 if no
     * transaction is writing. */
    hlc_time base;
    /* The smallest timestamp of any row version, or 0 if there are no versions. */
    hlc_time first_ts;
    hlc_time last_ts;
    hlc_time deleted_ts; /* The timestamp of the last tombstone. */
    hlc_time void_from, cover_ts;
    /* Recent writes, oldest first. Each is a key, its u32 length and a u64 timestamp. */
    struct buf recent;
    hlc_time recent_from;
    struct buf last_key; /* An upper bound on the keys of all row versions. */
};

void temp_rows_init(struct temp_rows *r, struct lsm_node *node, const struct kv_schema *schema,
                    struct mem_account *account);
void temp_rows_done(struct temp_rows *r);

/* Returns the ID of the base table that the rows belong to. For an index, this differs from its own
 * ID. */
storage_id temp_rows_home(const struct temp_rows *r);
/* Returns the tablet that holds the rows, or NULL if there are no rows. */
struct lsm *temp_rows_tablet(const struct temp_rows *r);
/* Returns the timestamp at which a read with the sequence number `read_seq` must read the tablet.
 * Pass UINT32_MAX to see all writes. */
hlc_time temp_rows_read_ts(const struct temp_rows *r, uint32_t read_seq);
/* Sets *has to whether a live row with this key exists. */
int temp_rows_has(struct task *task, const struct temp_rows *r, const struct bytes_view *key,
                  bool *has, struct err *err) MUST_CHECK;
/* Sets *is_rewritten to whether the row was written under a sequence number that is in `period`,
 * and in no struct kv_seq_range of `rolled_back`. */
int temp_rows_is_rewritten(struct task *task, const struct temp_rows *r,
                           const struct bytes_view *key, struct kv_seq_range period,
                           const struct buf *rolled_back, bool *is_rewritten,
                           struct err *err) MUST_CHECK;

/* Implements kv_write, or kv_write_unchanged if `only_live` is set. *seq is the transaction's
 * sequence number. It is incremented when all timestamps for that number have been used. */
int temp_rows_write(struct task *task, struct temp_rows *r, const struct kv_write *write,
                    bool only_live, uint32_t *seq, uint8_t *results, struct err *err) MUST_CHECK;
int temp_rows_alter(struct task *task, struct temp_rows *r, const struct kv_schema *schema,
                    uint32_t seq, struct err *err) MUST_CHECK;

/* Rolls back the changes made since `savepoint`, or the whole transaction if it is 0. */
void temp_rows_roll_back(struct temp_rows *r, uint32_t savepoint);
/* Frees the old tablets that only a rollback to a savepoint newer than `savepoint` would need. See
 * kv_temp_forget_since. */
void temp_rows_forget_since(struct temp_rows *r, uint32_t savepoint);
/* Ends the current transaction. All changes that were not rolled back become permanent. */
void temp_rows_end(struct temp_rows *r);
void temp_rows_empty(struct temp_rows *r);

#endif
