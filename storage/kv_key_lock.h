/* kv_key_lock.h: finds and locks rows by their full keys, with one request for each Raft group
 * (transactions.md, U1 to U3). Foreign key checks and ON CONFLICT use it as a fast path.
 *
 * The call does not wait for a running transaction. A caller must treat every result other than
 * KV_ROW_OK as undecided, and handle that key with a scan and kv_lock. If no columns are read and
 * another transaction holds one of the keys, the call keeps no new lock and confirms no key.
 */
#ifndef CAIRN_STORAGE_KV_KEY_LOCK_H
#define CAIRN_STORAGE_KV_KEY_LOCK_H

#include "storage/kv.h"

/* The keys to lock in one physical table. */
struct kv_key_list {
    const struct kv_schema *schema;
    uint32_t n_keys; /* At most BATCH_ROWS. */
    const struct bytes_view *keys;
    /* Receives an enum kv_row_result for each key. KV_ROW_OK means that the row exists and is
     * locked. Under REPEATABLE READ, it also means that the snapshot sees its newest version. */
    uint8_t *results;
    /* The columns to read. `n_columns` must be 0 in all lists of a call or in none. */
    uint32_t n_columns;
    const uint32_t *column_ids;
    /* Receives a flat vector for each column. Only the rows with the result KV_ROW_OK are set. */
    struct vec *columns;
};

/* Returns whether kv_lock_keys may be used for the physical table. It may not in a SERIALIZABLE
 * transaction, for a temporary table or one that the transaction has created, or before the
 * cluster's upgrade is finalized. */
bool kv_may_lock_keys(const struct kv_txn *txn, const struct kv_schema *schema);
/* Locks the existing rows among the keys in `mode`, an enum kv_lock_mode. The transaction's own
 * writes count, including those of the running statement. `read` is the statement's snapshot, which
 * READ COMMITTED ignores. Vectors and working memory are allocated in `arena`. */
int kv_lock_keys(struct task *task, struct kv_txn *txn, const struct kv_read *read, uint8_t mode,
                 const struct kv_key_list *lists, uint32_t n_lists, struct arena *arena,
                 struct err *err) MUST_CHECK;

/* Returns whether the transaction may use kv_check_leased_keys. It must consist of one READ
 * COMMITTED statement, in a cluster with regions and reference tables. */
bool kv_may_check_leased_keys(const struct kv_txn *txn);
/* Returns true, and sets all results to KV_ROW_OK, if a replica in this region confirms all keys of
 * a reference table (U8). The rows are not locked, so the caller must be about to commit. A late
 * commit fails with serialization_failure (40001) unless the keys can be confirmed again. */
bool kv_check_leased_keys(struct task *task, struct kv_txn *txn, const struct kv_key_list *list);

/* Returns whether the gateway remembers that the key exists and is locked (U3). */
bool kv_key_is_held(const struct kv_txn *txn, const struct kv_schema *schema,
                    const struct bytes_view *key);
/* Makes the gateway remember a key that kv_lock_keys has confirmed together with its columns. */
void kv_key_note_held(struct kv_txn *txn, const struct kv_schema *schema,
                      const struct bytes_view *key);

/* Returns false if the physical table is temporary or the transaction has created it. */
bool kv_may_have_other_writers(const struct kv_txn *txn, const struct kv_schema *schema);
/* Sets results[i] to KV_ROW_CHANGED if another transaction has written key i and has not ended, and
 * otherwise to KV_ROW_OK (U6). It locks nothing, and does not need kv_may_lock_keys. The list has
 * no columns, and its table must not be temporary. */
int kv_find_writers(struct task *task, struct kv_txn *txn, const struct kv_key_list *list,
                    struct arena *arena, struct err *err) MUST_CHECK;

/* A row of a table, which had `key` in the snapshot `since`. */
struct kv_followed_row {
    const struct kv_schema *schema;
    hlc_time since, until;
    struct bytes_view key;
    uint8_t result;       /* KV_ROW_OK, KV_ROW_MOVED or KV_ROW_GONE. */
    struct datum *values; /* With KV_ROW_MOVED, a value for each column of the schema. */
    uint32_t move_seq;    /* The sequence number of the move at `since`, or 0 if it is unknown. */
    bool has_left_partition; /* It explains a KV_ROW_GONE. */
};

/* Replaces the key with the one that other transactions had given the row by `until` (L13). It
 * locks nothing. */
MUST_CHECK int kv_follow_key(struct task *task, struct kv_txn *txn, struct kv_followed_row *row,
                             struct arena *arena, struct err *err);
/* Continues from `until` to this node's clock, which is above every commit that a lock has met. */
MUST_CHECK int kv_follow_key_to_present(struct task *task, struct kv_txn *txn,
                                        struct kv_followed_row *row, struct arena *arena,
                                        struct err *err);

#endif
