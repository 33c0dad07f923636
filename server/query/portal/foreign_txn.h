/* foreign_txn.h: ties the transactions on foreign servers to the local transaction.
 *
 * Invariant: a remote write is committed if and only if a local write that was made at the same
 * moment would be. An internal retry must already undo its local writes, so it never repeats a
 * remote one. tests/model/foreign_explorer.c checks these rules:
 *
 * F1. Remote work is tagged with the local sequence number (storage/kv.h). Work with a new number
 *     starts a *level*, which is a remote savepoint, if a local savepoint or statement has begun in
 *     between. A nested statement without local tables does not count, and is not retried alone
 *     after a write. Before each use and before the commit, the levels whose numbers were rolled
 *     back locally are rolled back too.
 * F2. A level is merged into the previous one unless a savepoint of the user, an exception block or
 *     a running statement can return to its start. A long transaction therefore has few levels.
 * F3. If any other rollback splits a level that has writes, the transaction fails with 40001.
 * F4. Whatever aborts the local transaction aborts the remote ones.
 * F5. The remote transactions commit just before the local one. Once one of them may have committed
 *     writes, any failure is reported as statement_completion_unknown (40003), which is final.
 * F6. A forwarded statement returns to its origin before it uses a server.
 *
 * These are the places that run something again, with the rules that cover them:
 *
 *     retry_point.c, a statement, a batch of COPY, deferred checks or a job's step    F1
 *     retry_point.c and job_host.c, a transaction that was lost or failed to commit   F4, F5
 *     insert.c, upsert_batch.c and lock_order.c, a batch of rows                      F1, F3
 *     ddl_rewrite_job.c, an online rewrite in a transaction block                     F1, F3
 *     forward.c, a statement whose proxy returned it or was lost                      F6
 *
 * Storage also repeats requests, and the gateway repeats lost fragments. Neither uses a server.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_FOREIGN_TXN_H
#define CAIRN_SERVER_QUERY_PORTAL_FOREIGN_TXN_H

#include "base/buf.h"
#include "base/err.h"

struct foreign_txn;
struct session;
struct task;

/* The commands that a wrapper sends, in this order. Savepoints are numbered from 1, and 0 means
 * that the command is not needed. A rollback comes with a release and with nothing else. */
struct foreign_txn_steps {
    bool begins;
    uint32_t roll_back_to, release, savepoint;
};

struct foreign_txn_ops {
    int (*run)(struct task *task, struct session *s, struct foreign_txn *t,
               const struct foreign_txn_steps *steps, struct err *err);
    /* Fails with 40003 if the outcome of writes is unknown. `abort` follows any failure. */
    int (*commit)(struct task *task, struct foreign_txn *t, bool has_writes, struct err *err);
    /* Must leave nothing that a later transaction could commit. */
    void (*abort)(struct task *task, struct foreign_txn *t);
};

/* A wrapper keeps one for each connection. It zeroes the struct and sets `ops`. */
struct foreign_txn {
    const struct foreign_txn_ops *ops;
    bool is_open;        /* The session's transaction refers to this struct. */
    uint64_t count;      /* How many transactions have begun. */
    struct err *failure; /* Why the transaction can only be aborted, or NULL. */
    struct buf levels;
    struct foreign_txn *next;
};

/* Must precede each remote command. It begins the remote transaction if necessary. */
int foreign_txn_use(struct task *task, struct session *s, struct foreign_txn *t, bool writes,
                    struct err *err) MUST_CHECK;
/* Must precede each remote write through a user mapping. It opens the scans that the running
 * statements and the open cursors have not begun, because they must not see the write. */
int foreign_txn_open_scans(struct task *task, struct session *s, uint32_t mapping_oid,
                           struct err *err) MUST_CHECK;
/* Returns the local sequence number of the last use, which must have succeeded. */
uint32_t foreign_txn_seq(const struct foreign_txn *t);
/* Returns whether the remote work with this number is rolled back, or will be (F1). */
bool foreign_txn_is_undone(struct session *s, uint32_t seq);
/* Follows a successful read. If a cursor that is older than the newest savepoint has read, and its
 * level holds nothing else, the level gets the cursor's number. A rollback to that savepoint then
 * keeps the remote cursor, as it keeps the local one. */
void foreign_txn_keep_cursor(const struct session *s, struct foreign_txn *t);
/* Follows a local rollback to a savepoint at once, so that the remote locks are released. A failure
 * is reported by the next use or by the commit. */
void foreign_txn_roll_back(struct task *task, struct session *s);
/* Commits all remote transactions, and sets *has_committed if writes may have been committed. After
 * a failure, the caller must abort. */
int foreign_txn_commit(struct task *task, struct session *s, bool *has_committed,
                       struct err *err) MUST_CHECK;
/* Turns the error of a local commit that followed committed remote writes into 40003 (F5). */
int foreign_txn_report_partial(struct err *err);
void foreign_txn_abort(struct task *task, struct session *s);

#endif
