/* object_users.h: waits for the transactions that use an object, without blocking any others
 * (transactions.md, S28). It needs cluster version 13. */
#ifndef CAIRN_SERVER_SQL_LOCK_OBJECT_USERS_H
#define CAIRN_SERVER_SQL_LOCK_OBJECT_USERS_H

#include "server/sql/session/session.h"

/* Registers the RPC handler. */
void object_users_open(struct sql_node *node);

/* Returns whether the cluster version allows the functions below. */
bool object_users_are_known(const struct sql_node *node);

/* Waits until the other transactions that now hold a lock on `oid`, on any node, have released it.
 * Fails on a deadlock, a lock timeout or cancellation. */
int object_await_users(struct task *task, struct session *s, uint32_t oid,
                       struct err *err) MUST_CHECK;
/* Waits until the database's open SERIALIZABLE transactions that may write have ended. The wait is
 * reported as one for `oid`. Fails on a deadlock, a lock timeout or cancellation. */
int object_await_serializable(struct task *task, struct session *s, uint32_t oid,
                              struct err *err) MUST_CHECK;

#endif
