/* object_lock.h: cluster-wide locks on catalog objects, in PostgreSQL's eight lock modes.
 *
 * A weak lock (ACCESS SHARE, ROW SHARE, ROW EXCLUSIVE) is recorded only in the transaction itself.
 * Taking one reads a counter that does not change unless a table is being altered. A strong lock is
 * acquired in three steps (transactions.md, "Schema changes"):
 * 1. MARK. Every node records a pending lock, called a mark, that makes new users of the object
 *    wait (object_mark.h). The request waits until no transaction uses the object in a conflicting
 *    mode. A node whose catalog lease has certainly expired counts as having no users.
 * 2. CLOSE. kv_table_lock_acquire takes the replicated table lock, so that the table's Raft groups
 *    reject conflicting row access from any node.
 * 3. CONFIRM. Every node confirms that the mark has been in place ever since it reported no users.
 *    Otherwise the request starts again.
 *
 * For an object that stores no rows, a lock on its catalog row replaces the replicated table lock
 * (ddl_own). Marks stay until the transaction ends, so that other transactions wait before they
 * look at an object that is being changed.
 *
 * Invariants:
 * 1. A statement takes its weak locks before it reads the catalog that it is planned with, or else
 *    it is planned again.
 * 2. The functions that release strong locks return only when every node that answers has removed
 *    their marks. On a node that does not answer, they expire within a second.
 */
#ifndef CAIRN_SERVER_LOCK_OBJECT_LOCK_H
#define CAIRN_SERVER_LOCK_OBJECT_LOCK_H

#include "server/lock/object_mark.h"
#include "server/session/session.h"
#include "server/session/session_locks.h"

/* Takes a weak lock (ROW EXCLUSIVE or below) in mode modes[i] on each object oids[i]. A mode of 0
 * means that the plan only depends on the object. Sets *stale and takes no locks if an object has
 * changed since the catalog view was taken, or if the call had to wait. The caller must then
 * refresh the view and plan again. With `nowait`, the call fails with lock_not_available (55P03)
 * instead of waiting. */
int object_use(struct task *task, struct session *s, const uint32_t *oids, const uint8_t *modes,
               uint32_t n, bool nowait, bool *stale, struct err *err) MUST_CHECK;
/* Takes a weak lock (ROW EXCLUSIVE or below) on one object, such as a sequence, in the middle of a
 * statement. Waits for any transaction that is changing the object. Sets *out to a new reference to
 * the object's current version, or to NULL if it has been dropped. */
int object_use_now(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                   struct cat_object **out, struct err *err) MUST_CHECK;
/* Decides whether a failed statement should be retried because concurrent DDL may fix its error.
 * Call it after the error, with the locks still held. Returns true if a relation that `stmt` names
 * was being changed and that change has now ended. If the wait itself fails, its error replaces
 * *err. */
bool object_await_change(struct task *task, struct session *s, const struct ast_node *stmt,
                         struct err *err);
/* Returns the number of object locks that the transaction holds. */
uint32_t object_lock_count(const struct session *s);
/* Waits until a statement that ran into another transaction's table lock (KV_RETRY_GATE) can be
 * restarted. All but the transaction's first `n` locks are released first, so that the statement
 * does not block the holder of the table lock. */
int object_table_lock_wait(struct task *task, struct session *s, uint32_t n,
                           struct err *err) MUST_CHECK;

/* Takes a strong lock (SHARE UPDATE EXCLUSIVE or above) on an object. Afterward the catalog may be
 * newer than the session's view. `table` is the object's current storage schema, or NULL if it
 * stores no rows. Sets *held if the transaction already had the lock. */
int object_lock(struct task *task, struct session *s, uint32_t oid, const struct kv_schema *table,
                uint8_t mode, bool nowait, bool *held, struct err *err) MUST_CHECK;
/* Takes a strong lock on up to *count distinct objects, with the messages that one object needs.
 * It does not wait for other transactions, and sets *count to the number of leading objects that it
 * has locked. tables[i] is as for object_lock, but must not be NULL for SHARE UPDATE EXCLUSIVE. The
 * objects must not be temporary, or already be locked in this mode. */
int object_lock_unused(struct task *task, struct session *s, const uint32_t *oids,
                       const struct kv_schema *const *tables, uint8_t mode, uint32_t *count,
                       struct err *err) MUST_CHECK;
/* Releases all but the transaction's first `n` object locks. It is the counterpart of
 * kv_unlock_since. */
void object_unlock_to(struct task *task, struct session *s, uint32_t n);
void object_unlock_all(struct task *task, struct session *s);
/* Checks before a commit that the transaction's locks were respected on all nodes, and fails with
 * serialization_failure (40001) otherwise. It waits only if this node's catalog lease (its
 * permission to use its cached catalog) has lapsed. */
int object_locks_check(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* Sets a mark on all nodes without waiting for them or for the object's users. New requests queue
 * behind it, but it grants nothing, so correctness must not depend on it. It lasts until
 * object_retract or the end of the transaction. */
void object_announce(struct task *task, struct session *s, uint32_t oid, uint8_t mode);
void object_retract(struct task *task, struct session *s, uint32_t oid, uint8_t mode);
/* Returns whether object_await_reservation would wait. */
bool object_is_reserved(struct session *s, uint32_t oid);
/* Waits, without blocking others, while another transaction has announced OBJECT_RESERVED. The wait
 * is shown as one for `mode`. It ends early if that transaction needs this one to end. Fails on a
 * lock timeout or cancellation. */
int object_await_reservation(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                             struct err *err) MUST_CHECK;

/* Returns PostgreSQL's name for a lock mode, such as "AccessExclusiveLock". */
const char *object_mode_name(uint8_t mode);

/* Creates the node's lock state and registers its RPC handlers. Call it before rpc_listen. */
void object_locks_open(struct sql_node *node);
/* Periodically renews the entries that the other nodes keep for the strong lock requests of this
 * node's transactions, which would otherwise expire. Runs until the task is canceled. */
void object_locks_renew_loop(struct task *task, struct sql_node *node);
/* Removes from this node's memory all strong lock requests of `owner`, a transaction that has
 * ended. */
void object_locks_forget(struct sql_node *node, const struct kv_txn_id *owner);
/* Notes that the other nodes have answered a PUBLISH that was sent at that monotonic time. */
void object_locks_note_published(struct session *s, uint64_t sent_ns);
void object_locks_close(struct sql_node *node);

/* ---- shared by the files of this folder ------------------------------------------------------ */

struct object_node {
    struct object_marks marks;
    /* Until this time, messages sent before the node's last restart may still be in flight. */
    mono_ns ready;
    _Atomic bool is_reading_catalog; /* A session reads it for all that await a schema commit. */
};
/* Sets marks in the mode OBJECT_COMMITTING on all nodes, in the order of `oids`. */
int object_mark_commit(struct task *task, struct session *s, const uint32_t *oids, uint32_t count,
                       struct err *err) MUST_CHECK;
struct object_locks *object_locks_need(struct session *s);
struct object_hold *object_remember(struct session *s, uint32_t oid, uint8_t mode);
/* Returns the modes held on the object as a bit set, with bit m for mode m. */
uint32_t object_modes_held(const struct object_locks *l, uint32_t oid);
/* Grants session `s` the weak lock that it is waiting for on this object, if it is next in the
 * queue. The session must belong to the current core. */
void object_give_turn(struct session *s, uint32_t oid);
/* The state of one wait for conflicting transactions. */
struct object_wait {
    mono_ns until; /* The deadline from lock_timeout. */
    uint64_t pause_ns;
    /* Describes the wait, as in "AccessExclusiveLock on relation 16384 of database 5". */
    char what[96];
    enum kv_wait_kind hope;
    /* True if the transaction must move ahead of earlier waiters to avoid a deadlock. */
    bool passes;
};
/* Records which lock the session is waiting for, so that other sessions can see it. An OID of 0
 * means that it is no longer waiting. */
void object_awaits(struct session *s, uint32_t oid, uint8_t mode);
void object_wait_begin(struct session *s, uint32_t oid, uint8_t mode, struct object_wait *w);
/* Reports the transactions in `others` to the deadlock detector as blockers, and sleeps briefly.
 * Fails on a deadlock, a lock timeout or cancellation. */
int object_wait_more(struct task *task, struct session *s, struct object_wait *w,
                     const struct kv_txn_id *others, uint32_t n, struct err *err) MUST_CHECK;
void object_wait_end(struct session *s);
/* Fails with lock_not_available (55P03) for a NOWAIT request on the object. */
int object_refuse_waiting(const struct session *s, uint32_t oid, struct err *err) MUST_CHECK;

#endif
