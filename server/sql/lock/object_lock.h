/* object_lock.h: who may use and who may change an object of the catalog.
 *
 * PostgreSQL's eight modes. The weak ones (ACCESS SHARE, ROW SHARE, ROW EXCLUSIVE) are notes of the
 * transaction itself: taking one is a look at a counter that stands still while no table changes.
 * A strong one is asked for in three steps (transactions.md, "Schema changes"):
 *
 *     MARK     every node: new users wait (object_mark.h); until nobody uses the object in a mode
 *              that conflicts. A node passes for clear, too, once its lease is certainly over
 *     CLOSE    kv_gate_close: the table's groups let no rows pass that conflict, whoever asks
 *     CONFIRM  every node: has my mark stood since you said "nobody"? Else it begins again
 *
 * Objects without rows have their row in the catalog in place of the gate (ddl_own). Marks are kept
 * until the transaction ends, so that others wait before they look at what is being changed.
 *
 * Invariants
 * 1. A statement has its weak locks before it looks at the catalog it is planned by, or plans anew.
 * 2. After a transaction none of its marks is left on its node; elsewhere they go within a second.
 */
#ifndef CAIRN_SERVER_SQL_LOCK_OBJECT_LOCK_H
#define CAIRN_SERVER_SQL_LOCK_OBJECT_LOCK_H

#include "server/sql/lock/object_mark.h"
#include "server/sql/session/session.h"
#include "server/sql/session/session_locks.h"

/* Weak modes, one an object (0: only known to the plan). *stale: nothing was taken, because an
 * object changed since the view was taken or had to be waited for (nowait: 55P03): refresh, plan
 * again. */
int object_use(struct task *task, struct session *s, const uint32_t *oids, const uint8_t *modes,
               uint32_t n, bool nowait, bool *stale, struct err *err) MUST_CHECK;
/* One object in the middle of a statement, a sequence: waits for who changes it. *out, a counted
 * reference, is what it is by now; NULL: it was dropped. */
int object_use_now(struct task *task, struct session *s, uint32_t oid, uint8_t mode,
                   struct cat_object **out, struct err *err) MUST_CHECK;
/* After an error, with the locks still held: what is wrong by the catalog as it is may be right
 * after a change that is under way. True: there was one of a relation that `stmt` names, and it has
 * ended. *err is the wait's own, if that failed. */
bool object_await_change(struct task *task, struct session *s, const struct ast_node *stmt,
                         struct err *err);
uint32_t object_lock_count(const struct session *s);
/* After KV_RETRY_GATE: until the statement may begin again. It is nobody's user meanwhile: all but
 * the first n locks go. */
int object_gate_wait(struct task *task, struct session *s, uint32_t n, struct err *err) MUST_CHECK;

/* A strong mode. Afterwards what the catalog says may be newer than the view. `table`: as known now
 * (NULL: it has no rows). *held: it was held before. */
int object_lock(struct task *task, struct session *s, uint32_t oid, const struct kv_schema *table,
                uint8_t mode, bool nowait, bool *held, struct err *err) MUST_CHECK;
/* With kv_unlock_since: all but the first n go. */
void object_unlock_to(struct task *task, struct session *s, uint32_t n);
void object_unlock_all(struct task *task, struct session *s);
/* Checks before a commit that the transaction's locks were respected on all nodes, and fails with
 * serialization_failure (40001) otherwise. It waits only if this node's lease has had a lapse. */
int object_locks_check(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* "AccessExclusiveLock" */
const char *object_mode_name(uint8_t mode);

/* Node level, around the life of rpc: registers handlers (before rpc_listen). */
void object_locks_open(struct sql_node *node);
/* Renews this node's marks at the others until it is cancelled. */
void object_locks_keep(struct task *task, struct sql_node *node);
/* Another transaction's marks here: it has ended. */
void object_locks_forget(struct sql_node *node, const struct kv_txn_id *owner);
void object_locks_close(struct sql_node *node);

/* ---- shared by the files of this folder ------------------------------------------------------ */

struct object_node {
    struct object_marks marks;
    mono_ns ready; /* messages of the node's former life may be under way until then */
};
struct object_locks *object_locks_need(struct session *s);
struct object_hold *object_remember(struct session *s, uint32_t oid, uint8_t mode);
uint32_t object_modes_held(const struct object_locks *l, uint32_t oid); /* bits */
/* A session of this core that waits to use the object gets its lock, if it is next. */
void object_give_turn(struct session *s, uint32_t oid);
/* A wait for other transactions. */
struct object_wait {
    mono_ns until; /* lock_timeout */
    uint64_t pause_ns;
    char what[96]; /* "AccessExclusiveLock on relation 16384 of database 5" */
    enum kv_hope hope;
    bool passes; /* it goes ahead of those who came first: else there would be a deadlock */
};
/* What others see it wait for; oid 0: nothing any more. */
void object_awaits(struct session *s, uint32_t oid, uint8_t mode);
void object_wait_begin(struct session *s, uint32_t oid, uint8_t mode, struct object_wait *w);
int object_wait_more(struct task *task, struct session *s, struct object_wait *w,
                     const struct kv_txn_id *others, uint32_t n, struct err *err) MUST_CHECK;
void object_wait_end(struct session *s);
int object_refuse_waiting(const struct session *s, uint32_t oid, struct err *err) MUST_CHECK;

#endif
