/* advisory.h: pg_advisory_lock and its kin, over the whole cluster.
 *
 * A lock is a storage lock on a key without a row, in CATALOG_SEQUENCE below every database's
 * sequences. A session's lock is held by a storage transaction of its own, ended by the unlock, and
 * kept in the group's log: it outlives the group's leader (kv_session_lock_persist). A
 * transaction's lock is held by the transaction. Nodes of the first version lock a row, which then
 * stays: while there is such a node, it is made. The database's tablespace decides which Raft
 * groups hold the lock (lock/advisory_home.h).
 *
 * A transaction that locks a key which its session holds borrows the session's lock. That lock then
 * stays until both the session and the transaction have given it up. A session has a lock for each
 * mode. These and the transaction's own lock do not wait for each other (transactions.md, L12).
 */
#ifndef CAIRN_SERVER_SESSION_ADVISORY_H
#define CAIRN_SERVER_SESSION_ADVISORY_H

#include "server/session/session.h"

/* Keys of one number and of two are apart, as in PostgreSQL. */
struct advisory_key {
    int64_t space, number;
};

/* The groups in which a key must be locked, in this order. */
struct advisory_homes {
    uint32_t count;
    uint32_t groups[3];
};
/* Finds the current homes. With `needs_lease`, it first waits for the node's catalog lease. */
typedef int advisory_find_homes(struct task *task, struct session *s, bool needs_lease,
                                struct advisory_homes *homes, struct err *err);

/* Returns advisory_key.space for a database's keys of one number or of two. */
static inline int64_t advisory_space(uint32_t db_oid, bool is_pair)
{
    return (-2 * (int64_t)db_oid) - is_pair;
}
/* The space of locks that the server takes for a session. SQL can neither name nor release them,
 * and advisory_release_all keeps them until session.terminate is set. */
enum { ADVISORY_SPACE_OWN = -1 };
/* Appends the first storage key of a database's locks, and the first one after them. */
void advisory_put_span(uint32_t db_oid, struct buf *start, struct buf *end);

struct advisory_wish {
    struct advisory_key key;
    bool shared, try;
    uint64_t since_us;               /* wall clock: it is waited for; 0: it is held */
    advisory_find_homes *find_homes; /* Only taking a lock needs it. */
};

/* For the session, or until the transaction ends. *taken false: `try`, and another has it. */
int advisory_lock_session(struct task *task, struct session *s, const struct advisory_wish *wish,
                          bool *taken, struct err *err) MUST_CHECK;
int advisory_lock_txn(struct task *task, struct session *s, const struct advisory_wish *wish,
                      bool *taken, struct err *err) MUST_CHECK;
/* Warns and says false when the session has no such lock. */
bool advisory_unlock(struct task *task, struct session *s, const struct advisory_wish *wish);
/* Undoes the changes to the session's own locks after the step `since`, for a retry. The release of
 * an older lock cannot be undone, and has barred the retry. */
void advisory_undo(struct task *task, struct session *s, const struct advisory_step *since);
/* What the session holds, for itself or its transaction, and what it waits for: one a call. */
typedef void advisory_visit(void *arg, const struct advisory_wish *lock);
void advisory_each(const struct session *s, advisory_visit *visit, void *arg);
/* Returns the storage transactions whose locks need renewal. The caller frees the array. */
struct kv_txn **advisory_list_txns(const struct session *s, uint32_t *count) MUST_CHECK;
/* Keeps the transaction's locks beyond its commit, until advisory_release_unused. Other nodes are
 * told of a schema change only after the commit, and the next holder of a lock must find it. */
int advisory_outlast_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* All of the session's own locks: pg_advisory_unlock_all, DISCARD ALL, the end of the session. */
void advisory_release_all(struct task *task, struct session *s);
/* Releases the session's locks that were kept only for a transaction or a savepoint that has ended.
 */
void advisory_release_unused(struct task *task, struct session *s);

#endif
