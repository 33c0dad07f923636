/* kv_lock.h: the table locks, session locks and deadlock detection interface of the storage layer.
 * Row locks are in storage/kv.h.
 *
 * Table locks have PostgreSQL's modes. ACCESS SHARE, ROW SHARE and ROW EXCLUSIVE are weak. Every
 * statement that reads or writes rows takes one of them, and nothing is stored for them. The other
 * modes are strong. A strong lock is written to the Raft log of every group that holds a part of
 * the table. Rows are read and written only at the leaders of those groups, so the lock is enforced
 * even after a failover and against a node with outdated information (transactions.md, S5 to S7).
 */
#ifndef CAIRN_STORAGE_KV_LOCK_H
#define CAIRN_STORAGE_KV_LOCK_H

#include <stdint.h>

#include "base/err.h"

struct task;
struct kv;     /* The storage layer of a node. All higher layers share this one instance. */
struct kv_txn; /* A transaction. Only the fiber of its session uses it. */
struct kv_txn_id;
struct kv_schema;

/* The table lock modes, numbered as in PostgreSQL. */
enum kv_table_lock : uint8_t {
    KV_ACCESS_SHARE = 1,
    KV_ROW_SHARE,
    KV_ROW_EXCLUSIVE,
    KV_SHARE_UPDATE_EXCLUSIVE,
    KV_SHARE,
    KV_SHARE_ROW_EXCLUSIVE,
    KV_EXCLUSIVE,
    KV_ACCESS_EXCLUSIVE,
};
static inline bool kv_table_locks_conflict(uint8_t a, uint8_t b)
{
    /* Bit m of conflicts[h] is set if mode m conflicts with mode h. */
    static const uint16_t conflicts[] = {0, 0x100, 0x180, 0x1e0, 0x1f0, 0x1d8, 0x1f8, 0x1fc, 0x1fe};
    return conflicts[a] >> b & 1;
}

/* Locks the table that `schema` belongs to, including its indexes, in each of the table's Raft
 * groups. Once the lock is held, conflicting requests of other transactions are blocked until `txn`
 * ends.
 *
 * With KV_WAIT, the call waits for conflicting table locks and for transactions that wrote to the
 * table in a conflicting mode. Lock timeouts, cancellation and deadlock detection work as for row
 * locks. With KV_NOWAIT, it fails with lock_not_available (55P03) instead of waiting.
 *
 * No request is sent if the transaction already holds the lock or created the table. To copy, index
 * or validate rows under the lock, the caller must read them with kv_read_latest.
 */
int kv_table_lock_acquire(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                          uint8_t mode, uint8_t wait, struct err *err) MUST_CHECK;
/* Waits until no other transaction's table lock conflicts with the tables and modes that were
 * passed to the last kv_stmt_begin. Call it after a request was rejected because of such a lock
 * (KV_RETRY_GATE). */
int kv_table_lock_wait(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Waits for the end of every transaction that wrote to the table under a schema version older than
 * that of `schema`. Other transactions are not blocked, because they already follow the new version
 * (transactions.md, S17). */
int kv_table_lock_drain(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                        struct err *err) MUST_CHECK;

/* ---- session locks ---- */

/* Turns the single lock of `txn` into a session lock, such as a session-level advisory lock. The
 * transaction must not have written anything. The lock is written to the Raft log of its group, so
 * it survives a change of leader.
 *
 * Afterwards the caller may only call kv_session_locks_check and kv_abort. kv_abort releases the
 * lock asynchronously. Fails with serialization_failure (40001) if the leader changed before the
 * lock was replicated. The caller must then start over.
 */
int kv_session_lock_persist(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* kv_session_locks_check renews the advisory locks of the `n` transactions, and stores in held[0]
 * to held[n - 1] whether they are still held. It asks each Raft group that has one of the locks.
 * The transactions may end during the call. It is due every KV_SESSION_LOCK_CHECK_MS. */
enum { KV_SESSION_LOCK_CHECK_MS = 1000 };
int kv_session_locks_check(struct task *task, struct kv_txn *const *txns, uint32_t n, bool *held,
                           struct err *err) MUST_CHECK;

/* ---- lock waits and deadlocks ---- */

/* A session that owns one or more transactions, all on the same core. While one of them waits, the
 * others neither make progress nor end. */
struct kv_client {
    uint32_t process; /* The process ID that users see. It appears in deadlock reports. */
    /* The head of the session's list of transactions. The storage layer maintains it. */
    struct kv_txn *first;
    /* Is called before a wait fails with a deadlock, and may wait itself. `report` is the error's
     * detail. The callback may be NULL. */
    void (*on_deadlock)(struct kv_client *client, const char *report);
    const struct buf *first_record; /* If not NULL, each of its change sets starts with it. */
    /* When the session's advisory locks were last known to be held, on the store's clock, or 0 if
     * it has none. Its transactions commit only while that is recent (transactions.md, L9). */
    uint64_t locks_renewed_us;
    bool has_lost_lock;
};

/* Returns whether the session is waiting for a lock that another transaction holds. A wait becomes
 * visible here after 100 ms. Must be called on the session's core. */
bool kv_client_waits(const struct kv_client *client);
/* kv_txn_waits_for reports a wait that happens outside the storage layer, such as a wait for the
 * users of a table, so that deadlock detection considers it together with row lock waits.
 *
 * From the call on, `txn` waits for the transactions in `others`. The caller calls again when they
 * change, and passes n = 0 when the wait ends. `what` describes the wait in a deadlock report, for
 * example "AccessExclusiveLock on relation 16384 of database 5", and may be NULL. The function must
 * be called on the transaction's core. No message is sent until kv_txn_victim is called.
 */
enum kv_wait_kind : uint8_t {
    KV_WAIT_FOR_HOLDERS, /* The blocking transactions are expected to end. */
    /* The blockers do not hold the lock. They are only ahead in its wait queue. */
    KV_WAIT_IN_QUEUE,
    /* A blocker waits for a lock of this transaction, so deadlock detection runs at once. */
    KV_WAIT_LIKELY_DEADLOCK,
};
void kv_txn_waits_for(struct kv_txn *txn, const struct kv_txn_id *others, uint32_t n,
                      const char *what, enum kv_wait_kind hope);
/* Fails with deadlock_detected (40P01) if the transaction was chosen as a deadlock victim, and
 * returns 0 otherwise. During a wait reported with kv_txn_waits_for, the caller must call this at
 * least ten times per second. */
int kv_txn_victim(struct kv_txn *txn, struct err *err) MUST_CHECK;
/* Returns true if the transaction should move ahead of earlier waiters in the lock queue, because
 * that resolves a deadlock. Call it after kv_txn_victim. Each such decision is returned only once.
 */
bool kv_txn_may_jump_queue(struct kv_txn *txn);

/* ---- locking rows and writing them in one request ------------------------------------------- */

/* UPDATE and DELETE normally lock the rows that they have read, learn which of them have changed
 * since, and then write. Each row is then sent to the Raft leader twice, and a large transaction
 * also spills it to disk twice, although few rows have changed. With the functions below, the
 * leader locks and writes a row in one step if the row is unchanged since it was read. */

struct kv_read;
struct kv_write;

/* Returns whether kv_write_unchanged may be used for the rows of `read`. It may not if `read` is
 * not the transaction's own read snapshot. */
bool kv_may_write_unchanged(const struct kv_txn *txn, const struct kv_read *read);
/* Acts as kv_write with KV_PUT or KV_DELETE, for rows that were read at write->read_ts. Each
 * element of `results` becomes KV_ROW_OK, or KV_ROW_CHANGED if the row has changed and was
 * therefore not written. The caller then uses kv_lock to find the current state of that row. At
 * isolation levels above READ COMMITTED, a change by another transaction fails with
 * serialization_failure (40001) instead. */
int kv_write_unchanged(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                       uint8_t *results, struct err *err) MUST_CHECK;

#endif
