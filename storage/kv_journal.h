/* kv_journal.h: the change journal, from which logical replication reads (journal.md).
 *
 * A transaction appends records, which storage does not interpret. Together they are its change
 * set, which becomes durable with its commit. A reader on any node gets the change sets of all Raft
 * groups in commit order.
 */
#ifndef CAIRN_STORAGE_KV_JOURNAL_H
#define CAIRN_STORAGE_KV_JOURNAL_H

#include "storage/kv.h"

/* ---- writing ---- */

/* Appends a record that is not empty. kv_rollback_to removes it like a row that is written now.
 * All records of a transaction have the same `scope`, by which readers select change sets. Only one
 * fiber of a transaction may be in this function, and none in another request of it. */
int kv_journal_append(struct task *task, struct kv_txn *txn, uint32_t scope, const void *record,
                      uint32_t len, struct err *err) MUST_CHECK;
/* Appends a record that defines `key` for later records. It may skip the record if the last
 * definition of that key in the change set has the same hash, which must depend on the key. */
int kv_journal_define(struct task *task, struct kv_txn *txn, uint32_t scope, uint32_t key,
                      uint64_t hash, const void *record, uint32_t len, struct err *err) MUST_CHECK;
bool kv_journal_has_records(const struct kv_txn *txn);
/* Puts a short record before those that the transaction has. No rollback to a savepoint may follow,
 * and the transaction must abort after an error. */
int kv_journal_prepend(struct task *task, struct kv_txn *txn, const void *record, uint32_t len,
                       struct err *err) MUST_CHECK;
/* Gives a transaction without records a change set of scope 0 that occupies at least `lsn_count`
 * LSNs, but no space. Nothing may be appended afterward. */
int kv_journal_skip(struct task *task, struct kv_txn *txn, uint64_t lsn_count,
                    struct err *err) MUST_CHECK;
/* Gives a transaction without records a change set that brings the LSNs of `scope` and of scope 0
 * together, by raising the lower one (J16). The two LSNs differ, and are from one timestamp after
 * the scope's last alignment. If own_lsn was lower, another alignment remains due. */
int kv_journal_align(struct task *task, struct kv_txn *txn, uint32_t scope, uint64_t own_lsn,
                     uint64_t shared_lsn, struct err *err) MUST_CHECK;
/* From now on, kv_journal_account_for must follow the transaction's writes to this physical table.
 * Otherwise its commit fails with internal_error (XX000). */
void kv_journal_watch(struct kv_txn *txn, storage_id table);
void kv_journal_account_for(struct kv_txn *txn, storage_id table);

/* ---- positions ---- */

enum {
    /* A change set occupies this many LSNs before its first record, and after its last one. */
    KV_JOURNAL_MARGIN = 8,
    KV_JOURNAL_KEY_BYTES = 24,
};

/* A place between two change sets, as the readers of one scope see it. It may be stored. */
struct kv_journal_position {
    /* A commit timestamp and a transaction ID, in big-endian order. The change sets at or below
     * this key come before the position. */
    uint8_t key[KV_JOURNAL_KEY_BYTES];
    uint64_t lsn;   /* The size of those that count for the scope (J6). */
    uint64_t count; /* Their number. */
};

hlc_time kv_journal_position_ts(const struct kv_journal_position *position);
/* Returns the position after the commits that a snapshot at `ts` sees. It waits for the change sets
 * that are being committed at or below `ts`. Scope 0 has the LSN of the cluster. */
int kv_journal_position_at(struct task *task, struct kv *kv, uint32_t scope, hlc_time ts,
                           struct kv_journal_position *out, struct err *err) MUST_CHECK;
/* Appends the scopes whose positions can differ from that of scope 0, in ascending order (u32). */
int kv_journal_list_scopes(struct task *task, struct kv *kv, struct buf *scopes,
                           struct err *err) MUST_CHECK;
/* Files a change set of scope 0 if the last shared one is older than `written_ts` or than a commit
 * of a data group, or a write to `table` of the system group. The position of a later snapshot then
 * has advanced since each of these. It can fail like any commit, and `uses_reserve` is for a full
 * disk (kv_full_disk.h). */
int kv_journal_catch_up(struct task *task, struct kv *kv, hlc_time written_ts, storage_id table,
                        bool uses_reserve, struct err *err) MUST_CHECK;
/* Lets all groups remove the change sets below `floor`. Positions below it may then fail with
 * snapshot_too_old (72000). It also frees what aborted transactions have left, so call it regularly
 * while anybody appends, and until *kept_bytes is zero. A group without a leader is an error if all
 * readers need it, but the other groups are trimmed anyway. */
int kv_journal_trim(struct task *task, struct kv *kv, hlc_time floor, uint64_t *kept_bytes,
                    struct err *err) MUST_CHECK;

/* Ensures that readers need a group that is added from now on only once a transaction has chosen it
 * for a change set (J13). */
int kv_journal_exempt_new_groups(struct task *task, struct kv *kv, struct err *err) MUST_CHECK;

/* Frees the readers of each scope from the groups that have no table of it any more (J15). Call it
 * regularly while *had_open is true. It does nothing below JOURNAL_DATABASE_LEVEL. */
int kv_journal_retire_ledgers(struct task *task, struct kv *kv, bool *had_open,
                              struct err *err) MUST_CHECK;

/* Returns whether a physical table is a segment of a journal. */
bool kv_journal_is_segment(storage_id storage);

/* ---- reading ---- */

struct kv_journal_reader;

struct kv_journal_record {
    const uint8_t *data; /* It is valid until the next call for the reader. */
    uint32_t len;        /* It is 0 after the last record. */
    uint64_t lsn;
};

/* The reader belongs to the calling core. */
struct kv_journal_reader *kv_journal_open(struct task *task, struct kv *kv, uint32_t scope,
                                          const struct kv_journal_position *from);
void kv_journal_close(struct kv_journal_reader *reader);
/* Moves to the next change set of the scope, and skips the rest of the current one. It waits for a
 * commit until the monotonic time `until_ns` at most, and for a leader for a few seconds. *found
 * may be false before that time. A group without a leader delays the reader, and is no error. */
int kv_journal_next(struct task *task, struct kv_journal_reader *reader, uint64_t until_ns,
                    bool *found, struct err *err) MUST_CHECK;
/* Acts as kv_journal_next, but fetches nothing except the pages of a backlog. */
int kv_journal_next_fetched(struct task *task, struct kv_journal_reader *reader, bool *found,
                            struct err *err) MUST_CHECK;
/* Returns the position after the current change set, which has its commit timestamp, its end LSN
 * and its number. If none was found, this is the position up to which there is none. */
struct kv_journal_position kv_journal_reached(const struct kv_journal_reader *reader);
/* Reads the next record of the current change set. */
int kv_journal_take(struct task *task, struct kv_journal_reader *reader,
                    struct kv_journal_record *out, struct err *err) MUST_CHECK;
/* Returns true if the reader has passed every commit that it has heard of. */
bool kv_journal_is_current(const struct kv_journal_reader *reader);

/* ---- change sets of another cluster ----
 *
 *     page   := export x n
 *     export := 0 key, 24 u64 LSN, 32 u64 count (the position after it), 40 records (sized)
 */

/* Change sets that precede a position of this journal, and keep their LSNs. */
struct kv_journal_backlog {
    /* Fills the empty `page` with that of the first change set that ends above `lsn`, if any. */
    int (*fetch)(struct task *task, const struct kv_journal_backlog *backlog, uint64_t lsn,
                 struct buf *page, struct err *err);
    void *ctx;
    uint64_t id;
};

/* Returns the number of LSNs that the current change set occupies. */
uint64_t kv_journal_current_size(const struct kv_journal_reader *reader);
/* Appends the current change set to a page. None of its records may have been taken. */
int kv_journal_export(struct task *task, struct kv_journal_reader *reader, struct buf *page,
                      struct err *err) MUST_CHECK;
/* Decodes the next change set of a page. Returns false if it is missing or malformed. */
bool kv_journal_take_export(struct buf_reader *page, struct kv_journal_position *end,
                            struct buf_reader *records);
/* Makes a new reader begin with the change sets of a backlog that follow `from`. They must end
 * below the LSN at which it was opened. No position that it returns for them has a later key. */
void kv_journal_begin_with(struct kv_journal_reader *reader,
                           const struct kv_journal_backlog *backlog,
                           const struct kv_journal_position *from);

#endif
