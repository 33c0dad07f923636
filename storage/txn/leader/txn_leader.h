/* txn_leader.h: what the files of the leader share. Everything is called on the group's core.
 *
 * txn_serve takes a request, txn_eval hands it to the txn_eval_* of its kind. What they all need
 * lies in txn_admit.c (leadership, clock, the caller's own locks), txn_wait.c and txn_schema.c.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_LEADER_H
#define CAIRN_STORAGE_TXN_TXN_LEADER_H

#include "storage/txn/group/txn_group.h"

/* Answers one request, repeats from the first: struct kv's serve. */
int txn_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err) MUST_CHECK;
void txn_serve_register(struct kv *kv);

/* Serves one call (not SCAN) whose clock has been merged. Returns 0 or the error's code
 * (result->status FAILED, result->retry says what to do). */
int txn_eval(struct task *task, struct txn_group *g, const struct txn_call *call,
             struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_write(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_change(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_bulk(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_void(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_history(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_commit(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;

/* A leader that took over writes nothing at or below what its predecessor may have served. */
int txn_wait_for_floor(struct task *task, struct txn_group *g, struct err *err) MUST_CHECK;

/* txn_table_lock.c. Its answer is the number of the transaction's table locks here. */
int txn_eval_gate(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_gate_wait(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_drain(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_unlock(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err) MUST_CHECK;
/* The transaction is aborted: an entry says so, and ends it here. */
int txn_drop_gates(struct task *task, struct txn_group *g, struct lock_txn *txn,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_keep(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err) MUST_CHECK;
void txn_eval_kept(struct txn_group *g, const struct txn_call *call, struct txn_result *result);

/* ---- big transactions (txn_spill.h) ---- */

/* Everything the calling transaction holds here but storage changes goes to its side tablet.
 * result->status other than OK: it did not, or not all. */
int txn_spill(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err) MUST_CHECK;
/* What a transaction's side tablet says about a row. */
struct txn_spill_lock {
    bool met;  /* something of it is there, or in an annex */
    bool held; /* ... and it is still locked */
    uint8_t mode;
    uint8_t op;     /* of the newest version not rolled back; NONE: there is no such */
    uint32_t since; /* sequence number of the statement that locked it */
    bool waited;    /* perhaps */
};
int txn_spill_find(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                   const struct kv_seq_range *voided, uint16_t n_void, uint64_t storage,
                   uint16_t shard, const uint8_t *key, uint32_t key_len, struct txn_spill_lock *out,
                   struct err *err) MUST_CHECK;
/* Puts locks back into the table that others than the caller have spilled for the row. */
int txn_spill_meet(struct task *task, struct txn_group *g, const struct txn_call *call,
                   uint64_t storage, uint16_t shard, const uint8_t *key, uint32_t key_len,
                   bool *waited, struct err *err) MUST_CHECK;
/* Sets status ELSEWHERE with the best hint. */
void txn_result_elsewhere(const struct txn_group *g, struct txn_result *result);
/* 40001 with KV_RETRY_STATEMENT: a row or storage came out above the timestamp. Returns the code.
 */
int txn_fail_restart(struct txn_result *result, struct err *err);
/* 40001 with KV_RETRY_TXN. Returns the code. */
int txn_fail_locks_lost(struct txn_result *result, struct err *err);
/* Are the locks still there that the leader gave under this epoch and incarnation? */
bool txn_has_locks(const struct txn_group *g, const struct kv_txn_id *id, uint64_t lock_epoch,
                   uint64_t incarnation);
/* Leadership that may serve a read now. Else fills result and says false. */
bool txn_is_serving(const struct txn_group *g, struct txn_result *result);
/* ... at this timestamp: leadership, lease, limit, threshold, clock (R5). */
int txn_check_reading(struct task *task, struct txn_group *g, const struct kv_read *read,
                      struct txn_result *result, struct err *err) MUST_CHECK;
/* Takes in the time a gateway asks at. One whose clock was wrong and is right again may be far
 * ahead: its next heartbeat takes this node there. */
int txn_merge_clock(struct task *task, struct txn_group *g, node_id gateway, hlc_time ts,
                    struct err *err) MUST_CHECK;
/* 55000 with KV_RETRY_SCHEMA. Returns the code. */
int txn_fail_schema(uint64_t storage, struct txn_result *result, struct err *err);
struct txn_use {
    const struct kv_txn_id *txn;
    uint64_t deadline_ns;
    uint64_t table; /* where its table locks stand: the storage's home */
    uint64_t storage;
    uint32_t version;
    uint16_t shard;
    uint8_t mode; /* enum kv_table_lock */
    bool notes;   /* the transaction has the mode from now on: it is about to lock rows */
};
/* No table lock of others is in the way: else KV_RETRY_GATE. Who is at its end is waited for, then
 * `waited` says to look again. */
int txn_pass_gates(struct task *task, struct txn_group *g, const struct txn_use *use, bool *waited,
                   struct txn_result *result, struct err *err) MUST_CHECK;
/* ... and the storage is there for this transaction at this schema version. Fills use->table. *lsm
 * is NULL when it will only appear with this transaction's commit. */
int txn_check_schema(struct task *task, struct txn_group *g, struct txn_use *use, struct lsm **lsm,
                     struct txn_result *result, struct err *err) MUST_CHECK;
/* Waits for the transaction's end or until_ns; looks into its fate when that takes long. *ended
 * says whether it ended (false: time is up, or the leadership ended). */
int txn_wait_end(struct task *task, struct txn_group *g, struct lock_txn *other,
                 uint64_t deadline_ns, bool *ended, hlc_time *outcome_ts,
                 struct err *err) MUST_CHECK;
/* Before all of a tablet is read at ts. Where it is about to adopt an annex, waiting a moment for
 * that takes less than merging the two row by row. The reading is right either way. */
void txn_wait_adoption(struct task *task, struct txn_group *g, uint64_t storage, uint16_t shard,
                       const struct kv_read *read);
/* Waits for a lock that lock_acquire did not give. 0: granted; else the error. result->status
 * ELSEWHERE when the leadership ended meanwhile (returns 0). */
int txn_wait_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct lock_txn *txn, struct lock_row *row, uint8_t mode, uint8_t wait,
                  bool *granted, struct txn_result *result, struct err *err) MUST_CHECK;
/* The lock table's transaction of a call, made when it is its first contact; NULL: its locks are
 * gone (err is set). */
struct lock_txn *txn_find_or_add(struct txn_group *g, const struct txn_call *call,
                                 struct txn_result *result, struct err *err);

#endif
