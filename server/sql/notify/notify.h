/* notify.h: LISTEN, NOTIFY and pg_notify, over the cluster.
 *
 * Nothing of it is stored. A transaction hands its notifications to the nodes that have listeners
 * before it commits, and tells them afterwards how it ended. Those who do not notify pay nothing;
 * nor is anything sent to a node without listeners.
 *
 * Invariants
 * 1. A listener gets the notifications of every transaction that commits after its LISTEN has,
 *    once, and of none that did not commit; or else its connection ends with an error.
 * 2. A transaction that began to commit after another had committed comes after that one. Those
 *    that commit at the same time may come in another order at another node.
 * 3. No sender waits for a listener's client: what waits for that is bounded, and beyond the bound
 *    the listener is lost (1).
 */
#ifndef CAIRN_SERVER_SQL_NOTIFY_NOTIFY_H
#define CAIRN_SERVER_SQL_NOTIFY_NOTIFY_H

#include "server/sql/session/session.h"

/* ---- a node: open before rpc_listen, start and stop on core 0, close after rpc_stop ---- */

void notify_open(struct sql_node *node);
void notify_start(struct sql_node *node);
void notify_stop(struct task *task, struct sql_node *node);
void notify_close(struct sql_node *node);
/* 0 to 1: how much of the room for transactions that wait for their turn is taken. */
double notify_queue_usage(struct sql_node *node);

/* ---- statements: steps in session_txn.notify, which a rollback puts back ---- */

int notify_listen(struct task *task, struct session *s, const char *channel,
                  struct err *err) MUST_CHECK;
void notify_unlisten(struct session *s, const char *channel); /* NULL: all */
int notify_send(struct session *s, const char *channel, const char *payload,
                struct err *err) MUST_CHECK;
/* The channels it listens to, in the order it began to; *at starts at 0. NULL: no more. */
const char *notify_next_channel(const struct session *s, size_t *at);

/* ---- the ends of a transaction, and of the session ---- */

enum notify_outcome { NOTIFY_ABORTED, NOTIFY_COMMITTED, NOTIFY_UNKNOWN };

/* The last thing before kv_commit. */
int notify_before_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void notify_end(struct task *task, struct session *s, enum notify_outcome outcome);
void notify_session_done(struct session *s);

/* ---- for the client, between transactions ---- */

struct notification {
    uint32_t pid; /* of the sender */
    const char *channel, *payload;
};
bool notify_is_waiting(const struct session *s);
/* *got false: nothing waits. *out lasts until the next call or wait. An error: the listener is
 * lost, and its connection must end. */
int notify_next(struct session *s, struct notification *out, bool *got, struct err *err) MUST_CHECK;

#endif
