/* object_users.h: waits for the transactions that use an object, without blocking any others
 * (transactions.md, S28). */
#ifndef CAIRN_SERVER_LOCK_OBJECT_USERS_H
#define CAIRN_SERVER_LOCK_OBJECT_USERS_H

#include "server/session/session.h"

/* Registers the RPC handler. */
void object_users_open(struct sql_node *node);

/* Waits until the other transactions that now hold a lock on `oid`, on any node, have released it.
 * Fails on a deadlock, a lock timeout or cancellation. */
int object_await_users(struct task *task, struct session *s, uint32_t oid,
                       struct err *err) MUST_CHECK;
/* Waits until the database's open SERIALIZABLE transactions that may write have ended. The wait is
 * reported as one for `oid`. Fails on a deadlock, a lock timeout or cancellation. */
int object_await_serializable(struct task *task, struct session *s, uint32_t oid,
                              struct err *err) MUST_CHECK;
/* Returns whether the session's transaction may have changed rows or the catalog. */
bool object_may_have_written(const struct session *s);
/* Waits until the database's open transactions that may have written have ended. */
int object_await_writers(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* Some transactions that use an object. The caller sets `oid`, and frees `identities`. */
struct object_users {
    uint32_t oid;
    struct buf identities;
    uint32_t pid; /* The process of one that had not ended at the last look, or 0. */
};

/* Replaces the set with the other transactions that now hold a lock on the object. */
int object_users_list(struct task *task, struct session *s, struct object_users *users,
                      struct err *err) MUST_CHECK;
size_t object_users_count(const struct object_users *users);
/* Waits for the set as object_await_users does. The wait is shown as one for ACCESS EXCLUSIVE. */
int object_users_await(struct task *task, struct session *s, struct object_users *users,
                       struct err *err) MUST_CHECK;

#endif
