/* kv_batch.h: combined requests and buffered writes, for the files of the gateway
 * (transactions.md, W1 to W6). */
#ifndef CAIRN_STORAGE_TXN_KV_BATCH_H
#define CAIRN_STORAGE_TXN_KV_BATCH_H

#include "storage/kv_write_many.h"
#include "storage/txn/gateway/kv_txn.h"

/* ---- kv_batch.c ---- */

/* One operation for one Raft group. */
struct kv_operation {
    uint32_t group;
    uint8_t op;     /* An enum txn_op. */
    uint16_t flags; /* A set of enum txn_call_flags. */
    /* The snapshot by which row versions are judged, or NULL for that of the transaction. */
    const struct kv_read *read;
    struct buf body;
    bool done; /* Whether the leader has executed the operation and `answer` is set. */
    struct buf answer;
    bool is_refused;      /* Whether the group has answered TXN_MOVED, and executed nothing. */
    uint64_t permit_term; /* The term of the leader if it has granted an insert permit, or 0. */
};

/* Sends one request to each group that has operations, in parallel. A leader executes its
 * operations in order, and stops after a write that has left a row unwritten. */
int kv_send_operations(struct task *task, struct kv_txn *txn, struct kv_operation *operations,
                       uint32_t count, struct err *err) MUST_CHECK;
void kv_operations_done(struct kv_operation *operations, uint32_t count);

/* Begins the body of a TXN_OP_LOCK. The shard and the key of each row must follow. */
void kv_lock_put_header(struct buf *body, const struct kv_schema *table, uint8_t mode, uint8_t wait,
                        uint64_t key_count);
/* Returns the call flags for a request that locks rows of `table` in `mode` (an enum kv_lock_mode).
 * They are TXN_CALL_FOR_WRITE if the statement is going to write the rows and may buffer that.
 * `read` identifies the statement, and is NULL for the one that began last. */
uint16_t kv_lock_flags(const struct kv_txn *txn, const struct kv_read *read, uint32_t group,
                       const struct kv_schema *table, uint8_t mode);
/* Records that a request with the flags from kv_lock_flags has succeeded. */
void kv_note_lock(struct kv_txn *txn, uint32_t group, const struct kv_schema *table, uint8_t mode,
                  uint16_t flags);
/* Counts one row that the request has locked, after kv_note_lock (kv_announced_rows). */
void kv_note_locked_row(struct kv_txn *txn, uint32_t group, const struct kv_schema *table,
                        uint8_t mode);

/* ---- kv_write.c ---- */

/* Tells the leaders of a change (LOCK_OP_CREATE or LOCK_OP_DROP) of several physical tables. */
int kv_storages_change(struct task *task, struct kv_txn *txn, uint8_t op, bool is_rewritten,
                       const struct kv_schema *const *schemas, uint32_t count,
                       struct err *err) MUST_CHECK;

/* The rows of a write that belong to one Raft group. */
struct kv_write_share {
    uint32_t group;
    uint32_t row_count;
    const uint32_t *rows; /* The positions of the rows in the write. */
    struct buf body;      /* The body of a TXN_OP_WRITE, which the caller must free. */
};

/* Returns an upper estimate of the size of the write's encoded rows. */
uint64_t kv_write_measure(const struct kv_write *write, struct arena *arena);
/* Encodes the write for each group that it touches, and returns the number of groups. */
uint32_t kv_write_encode(struct kv_txn *txn, const struct kv_write *write, struct arena *arena,
                         struct kv_write_share **out);
/* Encodes all rows as the body of one TXN_OP_WRITE, whatever their groups are. */
void kv_write_encode_all(const struct kv_write *write, struct arena *arena, struct buf *body);
/* Records in the transaction that the write is about to be sent or buffered. */
void kv_write_note_start(struct kv_txn *txn, const struct kv_write *write);
/* Records in the transaction which rows the write has written. `results` is NULL if it failed. */
void kv_write_note_results(struct kv_txn *txn, const struct kv_write *write, uint8_t *results,
                           struct arena *arena);

/* ---- kv_postponed.c ---- */

/* The writes of a statement that are sent with its COMMIT. They live in the transaction's arena. */
struct kv_postponed {
    uint32_t group;
    uint32_t seq;
    uint32_t count;
    uint8_t *operations; /* The encoded list of writes (txn_operation.h). */
    size_t operations_len;
    /* For each write, the errors to report for its rows, or NULL if it is not a KV_INSERT. */
    const struct err **violations;
    uint32_t *row_counts;
    struct commit *commit;    /* The state of the commit once it has been sent (kv_commit.c). */
    struct kv_schema *tables; /* For each write, only the fields that route its keys. */
};

/* Checks the responses to the postponed writes, and consumes them from `responses`. Returns the
 * error of the first row that was not written, or 0. */
int kv_postponed_check(const struct kv_postponed *postponed, struct buf_reader *responses,
                       struct err *err) MUST_CHECK;
/* Records that the writes were sent with COMMIT, and that the request did not succeed. */
void kv_postponed_note_failure(struct kv_txn *txn);
/* Sends the postponed writes without COMMIT, if there are any. */
int kv_postponed_send(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Converts an error that asks for a retry of the statement, which has already ended, to
 * serialization_failure (40001). Returns the code. */
int kv_postponed_fail(uint8_t retry, struct err *err);

#endif
