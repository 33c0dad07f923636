/* txn_leader.h: the internal interface between the files that serve transaction requests at a Raft
 * group's leader. All functions but txn_serve and txn_serve_covered must be called on the group's
 * core.
 *
 * txn_serve receives a request, and txn_eval dispatches it to the txn_eval_* function for its
 * operation. Shared helpers are in txn_admit.c (checks of leadership, the clock and the caller's
 * locks), txn_wait.c (waiting) and txn_schema.c (table locks and schema versions).
 */
#ifndef CAIRN_STORAGE_TXN_TXN_LEADER_H
#define CAIRN_STORAGE_TXN_TXN_LEADER_H

#include "storage/txn/group/txn_group.h"

/* Serves one request. A duplicate gets the saved response of the original. On another core than the
 * group's, it serves only what R24 allows, and otherwise sets the status TXN_BUSY. */
int txn_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err) MUST_CHECK;
/* Calls txn_serve, and then waits until later snapshots cover the commits that the response reveals
 * (transactions.md, R14). This function is the `serve` callback of struct kv. */
int txn_serve_covered(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err) MUST_CHECK;
void txn_serve_register(struct kv *kv);

/* Executes one request other than a scan. The sender's clock must already be merged into the local
 * one. Returns 0 or an error code. On an error, result->status is TXN_FAILED and result->retry
 * tells the sender how to retry. */
int txn_eval(struct task *task, struct txn_group *g, const struct txn_call *call,
             struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_write(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
/* Serves a LOCK that has the flag TXN_CALL_KEY_LISTS. */
int txn_eval_key_lists(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_change(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_bulk(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_void(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_history(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_delegate(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_advisory_holders(struct task *task, struct txn_group *g, const struct txn_call *call,
                              struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_counter(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_read_index(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_commit(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;

/* Waits until a new leader can write above the highest timestamp at which the previous leader may
 * have served reads (transactions.md, R6). */
int txn_wait_for_floor(struct task *task, struct txn_group *g, struct err *err) MUST_CHECK;

/* Returns the mode of a strong lock that the transaction holds on the table, or 0. */
uint8_t txn_find_strong_lock(const struct txn_group *g, const struct lock_txn *txn, uint64_t table);
/* Acquires a strong table lock (txn_table_lock.c). The response is the number that identifies the
 * transaction's table locks in this group. */
int txn_eval_table_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err) MUST_CHECK;
/* Waits until no table lock blocks the requested tables and modes. */
int txn_eval_table_lock_wait(struct task *task, struct txn_group *g, const struct txn_call *call,
                             struct txn_result *result, struct err *err) MUST_CHECK;
/* Waits for the transactions that wrote to a table under an older schema version. */
int txn_eval_drain(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
/* Releases the locks that the transaction took since a savepoint. */
int txn_eval_unlock(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;
/* Releases the table locks of an aborted transaction by proposing a log entry. Applying that entry
 * ends the transaction in this group. */
int txn_drop_table_locks(struct task *task, struct txn_group *g, struct lock_txn *txn,
                         struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_keep(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_kept(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;

/* ---- large transactions (txn_spill.h) ---- */

/* Moves all row locks and values that the calling transaction has in this group from memory to its
 * private spill tablet. Changes to table definitions stay in memory. If result->status is not
 * TXN_OK, some or all rows were not moved. */
int txn_spill(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err) MUST_CHECK;
/* The state of one row in the private tablets to which a large transaction has spilled its writes
 * and row locks. */
struct txn_spill_lock {
    bool met;  /* Whether the transaction has spilled any version of the row. */
    bool held; /* Whether the spilled row is still locked by the transaction. */
    uint8_t mode;
    /* The enum lock_op of the newest version that was not rolled back, or LOCK_OP_NONE. */
    uint8_t op;
    uint32_t seq;   /* The sequence number under which `op` was written. */
    uint32_t since; /* The sequence number of the statement that locked the row. */
    bool waited;    /* Whether the lookup may have waited, so that other state may have changed. */
};
/* Looks up what the transaction `id` has spilled for one row, ignoring the rolled-back ranges in
 * `voided`. */
int txn_spill_find(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                   const struct kv_seq_range *voided, uint16_t n_void, uint64_t storage,
                   uint16_t shard, const uint8_t *key, uint32_t key_len, struct txn_spill_lock *out,
                   struct err *err) MUST_CHECK;
/* Reads the new key of a row for which txn_spill_find has reported LOCK_OP_DELETE. `moved_to` stays
 * empty if the row has not moved. It may wait. */
int txn_spill_find_move(struct task *task, struct txn_group *g, const struct txn_call *call,
                        uint16_t shard, struct replaced_key key, struct buf *moved_to,
                        struct err *err) MUST_CHECK;
/* Restores to the lock table any locks on the row that other transactions have spilled. */
int txn_spill_meet(struct task *task, struct txn_group *g, const struct txn_call *call,
                   uint64_t storage, uint16_t shard, const uint8_t *key, uint32_t key_len,
                   bool *waited, struct err *err) MUST_CHECK;
/* Reports that this replica is not the leader. Sets result->status to TXN_ELSEWHERE, with the best
 * available hint about the current leader. */
void txn_result_elsewhere(const struct txn_group *g, struct txn_result *result);
/* Fails with serialization_failure (40001) and KV_RETRY_STATEMENT, and returns the code. It is used
 * when a row or table turns out to have committed above the read timestamp. */
int txn_fail_restart(struct txn_result *result, struct err *err);
/* Reports that the transaction's locks were lost, as serialization_failure (40001) with
 * KV_RETRY_TXN. Returns the code. */
int txn_fail_locks_lost(struct txn_result *result, struct err *err);
/* Returns whether `txn`, which may be NULL, has this name now or had it before it was restored. */
bool txn_is_named(const struct txn_group *g, const struct lock_txn *txn, uint64_t lock_epoch,
                  uint64_t incarnation);
/* Returns whether the transaction still holds its locks in this group. It does if the leader's term
 * still equals `lock_epoch` and the transaction's lock table entry still has the number
 * `incarnation`. */
bool txn_has_locks(const struct txn_group *g, const struct kv_txn_id *id, uint64_t lock_epoch,
                   uint64_t incarnation);
/* Handles a write that is turned away after some of its rows. If the transaction still has its
 * locks, a repeat would collide with those rows, so the function fails with serialization_failure
 * (40001) and KV_RETRY_STATEMENT (transactions.md, L6). Otherwise it returns 0. */
int txn_forbid_repeat(struct txn_group *g, const struct txn_call *call, struct txn_result *result,
                      struct err *err) MUST_CHECK;
/* Returns whether this replica is the leader and has a valid lease, so that it may serve a read. If
 * not, it sets result->status accordingly. */
bool txn_is_serving(const struct txn_group *g, struct txn_result *result);
/* Returns the timestamp at which a snapshot reads a physical table. For a frozen table, that is
 * never before its creation (S18). */
hlc_time txn_table_read_ts(const struct txn_group *g, hlc_time read_ts, storage_id storage);
/* Returns whether the leader has a gap in the table's versions within [first, last] (R30). */
bool txn_lacks_versions(const struct txn_group *g, storage_id table, hlc_time first, hlc_time last);
/* Checks that this replica may serve a read at read->read_ts. It checks leadership, the leader
 * lease, the highest read timestamp that a majority has allowed, the garbage collection threshold
 * and the clock (transactions.md, R5). `table` is the storage whose holds count, or 0. */
int txn_check_read(struct task *task, struct txn_group *g, const struct kv_read *read,
                   storage_id table, struct txn_result *result, struct err *err) MUST_CHECK;
/* Merges a timestamp from the requesting node `gateway` into the local hybrid logical clock. If the
 * timestamp is too far ahead, the function retries for up to 500 ms and then fails. Retrying helps
 * because a node whose wall clock was wrong and has been corrected may still be far ahead, and its
 * next heartbeat advances this node's clock. */
int txn_merge_clock(struct task *task, struct txn_group *g, node_id gateway, hlc_time ts,
                    struct err *err) MUST_CHECK;
/* Reports that the table's schema has changed or that it was dropped, as
 * object_not_in_prerequisite_state (55000) with KV_RETRY_SCHEMA. Returns the code. */
int txn_fail_schema(uint64_t storage, struct txn_result *result, struct err *err);
/* Describes a request's access to a tablet, for the checks of table locks and schema versions. */
struct txn_use {
    const struct kv_txn_id *txn;
    uint64_t deadline_ns;
    uint64_t table; /* The base table of `storage`, on which table locks are taken. */
    uint64_t storage;
    uint32_t version;
    uint16_t shard;
    enum kv_table_lock mode;
    /* Whether to record that the transaction holds `mode`, because it is about to lock rows. */
    bool notes;
    bool is_replay; /* An earlier leader admitted it, perhaps under an older minor version. */
    /* The request has been added to the table's load. Its further rows cost no round trip. */
    bool is_counted;
};
/* Checks that no table lock of another transaction conflicts with the access, and fails with
 * KV_RETRY_GATE if one does. If the conflicting holder is already committing or aborting, it waits
 * for the holder instead and sets *waited. The caller must then repeat the check. */
int txn_check_table_locks(struct task *task, struct txn_group *g, const struct txn_use *use,
                          bool *waited, struct txn_result *result, struct err *err) MUST_CHECK;
/* Checks table locks as txn_check_table_locks does, and then checks that the tablet exists for this
 * transaction at the requested schema version. Sets use->table. *lsm is NULL if the tablet will
 * only be created by this transaction's commit. */
int txn_check_schema(struct task *task, struct txn_group *g, struct txn_use *use, struct lsm **lsm,
                     struct txn_result *result, struct err *err) MUST_CHECK;
/* Waits until the transaction `other` ends, and starts its recovery if its outcome stays undecided
 * for long. Sets *ended to false if this replica lost leadership during the wait. Fails with a
 * statement timeout at `deadline_ns`. */
int txn_wait_end(struct task *task, struct txn_group *g, struct lock_txn *other,
                 uint64_t deadline_ns, bool *ended, hlc_time *outcome_ts,
                 struct err *err) MUST_CHECK;
/* An optimization to call before reading a whole tablet. If the tablet is about to take over the
 * files of a committed large transaction, the function waits briefly for that. This is faster than
 * merging the tablet row by row with the transaction's private tablet. The read is correct either
 * way. */
void txn_wait_for_ingestion(struct task *task, struct txn_group *g, uint64_t storage,
                            uint16_t shard, const struct kv_read *read);
/* Waits for a lock that lock_acquire did not grant, and sets *granted if it gets the lock. Returns
 * 0 or an error code. If leadership is lost during the wait, it returns 0 and sets result->status
 * to TXN_ELSEWHERE. */
int txn_wait_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct lock_txn *txn, struct lock_row *row, uint8_t mode, uint8_t wait,
                  bool *granted, struct txn_result *result, struct err *err) MUST_CHECK;
/* Returns the lock table entry of the calling transaction, and creates it on the transaction's
 * first request. Returns NULL and sets `err` if the transaction's locks have been lost. */
struct lock_txn *txn_find_or_add(struct txn_group *g, const struct txn_call *call,
                                 struct txn_result *result, struct err *err);

/* txn_eval_range.c */
int txn_eval_range(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
/* Refuses a span for which owned_ranges_cover is false, and may wait for a move in transit. The
 * status is TXN_MOVED once the directory has a better route, and is never TXN_OK. */
int txn_refuse_moved(struct task *task, struct txn_group *g, storage_id storage, uint16_t shard,
                     const struct kv_span *span, struct txn_result *result,
                     struct err *err) MUST_CHECK;

/* txn_eval_journal.c */
int txn_eval_journal(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;

#endif
