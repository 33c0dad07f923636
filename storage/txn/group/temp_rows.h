/* temp_rows.h: the rows of one temporary storage (storage/kv_temp.h), and how they are taken back.
 *
 * They have one writer, who puts versions straight into a tablet (lsm/lsm_temp.h). A timestamp
 * counts the storage's own writes:
 *
 *     base of the writing transaction + (its sequence number << 16) + a count of rows
 *
 * so a reading and a savepoint each stand for one timestamp, and a commit has nothing to do.
 *
 * A rollback only notes from which timestamp on versions are void, so it neither waits nor fails.
 * Readers read below that. The next writer first covers the void versions: he writes what each of
 * their keys had before once more. The keys are in a list if they are few and recent, else the
 * tablet is asked for them.
 *
 * Files are written with the tablet's columns. So other columns get a tablet of their own, a fork,
 * and the one before stays until nobody can roll back to it.
 *
 * Invariants
 * 1. While void_from is set nothing is written but covers, all at cover_ts, which is last_ts.
 * 2. `recent` has the key of each version from recent_from on that is neither covered nor a cover.
 *
 * All on the session's core.
 */
#ifndef CAIRN_STORAGE_TXN_TEMP_ROWS_H
#define CAIRN_STORAGE_TXN_TEMP_ROWS_H

#include "base/buf.h"
#include "storage/lsm/lsm.h"

struct temp_form;

struct temp_rows {
    struct lsm_node *node;
    struct mem_account *account;
    struct temp_form *form; /* the newest */
    hlc_time base;          /* of the transaction that writes; 0: none does */
    hlc_time first_ts;      /* of all versions; 0: there are none */
    hlc_time last_ts;
    hlc_time deleted_ts; /* of the last tombstone */
    hlc_time void_from, cover_ts;
    struct buf recent; /* key, u32 its length, u64 timestamp; oldest first */
    hlc_time recent_from;
    struct buf last_key; /* no version has a greater one */
};

void temp_rows_init(struct temp_rows *r, struct lsm_node *node, const struct kv_schema *schema,
                    struct mem_account *account);
void temp_rows_done(struct temp_rows *r);

/* Returns the storage of the table that the rows belong to. For an index it is not their own. */
storage_id temp_rows_home(const struct temp_rows *r);
/* NULL: there are no rows. */
struct lsm *temp_rows_tablet(const struct temp_rows *r);
/* Where a reading with this sequence number reads; UINT32_MAX: everything. */
hlc_time temp_rows_read_ts(const struct temp_rows *r, uint32_t read_seq);
int temp_rows_has(struct task *task, const struct temp_rows *r, const struct bytes_view *key,
                  bool *has, struct err *err) MUST_CHECK;

/* kv_write; with only_live kv_write_unchanged. *seq: the transaction's, which rises when its
 * timestamps are used up. */
int temp_rows_write(struct task *task, struct temp_rows *r, const struct kv_write *write,
                    bool only_live, uint32_t *seq, uint8_t *results, struct err *err) MUST_CHECK;
int temp_rows_alter(struct task *task, struct temp_rows *r, const struct kv_schema *schema,
                    uint32_t seq, struct err *err) MUST_CHECK;

/* Savepoint 0: all of the transaction. */
void temp_rows_roll_back(struct temp_rows *r, uint32_t savepoint);
/* As kv_temp_forget_since. */
void temp_rows_forget_since(struct temp_rows *r, uint32_t savepoint);
/* The transaction is over: what was not rolled back stays. */
void temp_rows_end(struct temp_rows *r);
void temp_rows_empty(struct temp_rows *r);

#endif
