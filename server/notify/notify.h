/* notify.h: LISTEN, NOTIFY and pg_notify across the cluster.
 *
 * Notifications are never stored. Before it commits, a transaction sends its notifications to the
 * nodes that have listeners, and afterward it tells them its outcome. A transaction that does not
 * notify has no overhead, and nothing is sent to a node without listeners.
 *
 * Invariants:
 * 1. A listener receives, exactly once, the notifications of every transaction that commits after
 *    its LISTEN has committed. It receives none from a transaction that did not commit. If that
 *    cannot be guaranteed, its connection ends with an error.
 * 2. If a transaction starts to commit after another has committed, its notifications arrive after
 *    the other's. Transactions that commit concurrently may be ordered differently on different
 *    nodes.
 * 3. A sender never waits for a listener's client. Each listener's queue is bounded, and a listener
 *    whose queue overflows is disconnected as in invariant 1.
 * 4. A sender with a distant listener answers its client before other nodes know the outcome. A
 *    listener waits for such outcomes at the end of each of its own transactions. It then has the
 *    notifications of every commit that was acknowledged before, and no later LISTEN gets them.
 */
#ifndef CAIRN_SERVER_NOTIFY_NOTIFY_H
#define CAIRN_SERVER_NOTIFY_NOTIFY_H

#include "server/session/session.h"

/* Node startup and shutdown. Call notify_open before rpc_listen, notify_start and notify_stop on
 * core 0, and notify_close after rpc_stop. */

void notify_open(struct sql_node *node);
void notify_start(struct sql_node *node);
/* Waits a short time until the other nodes know the outcomes of this node's transactions. */
void notify_flush(struct task *task, struct sql_node *node);
void notify_stop(struct task *task, struct sql_node *node);
void notify_close(struct sql_node *node);
/* Returns the fraction, from 0 to 1, of the node's queue of undelivered transactions that is in
 * use. */
double notify_queue_usage(struct sql_node *node);

/* LISTEN, UNLISTEN and NOTIFY each add a pending action to the list session_txn.notify. The actions
 * take effect at commit, and a rollback discards them. */

int notify_listen(struct task *task, struct session *s, const char *channel,
                  struct err *err) MUST_CHECK;
void notify_unlisten(struct session *s, const char *channel); /* A NULL channel means UNLISTEN *. */
int notify_send(struct session *s, const char *channel, const char *payload,
                struct err *err) MUST_CHECK;
/* Iterates over the channels that the session listens on, in the order in which it subscribed. *at
 * must start at 0. Returns NULL at the end. */
const char *notify_next_channel(const struct session *s, size_t *at);

/* ---- the end of a transaction or session ---- */

enum notify_outcome { NOTIFY_ABORTED, NOTIFY_COMMITTED, NOTIFY_UNKNOWN };

/* Sends the transaction's notifications to the nodes that have listeners. It must be the last step
 * before kv_commit. */
int notify_before_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
void notify_end(struct task *task, struct session *s, enum notify_outcome outcome);
void notify_session_done(struct session *s);

/* ---- delivery to the client, between transactions ---- */

struct notification {
    uint32_t pid; /* The backend PID of the sending session. */
    const char *channel, *payload;
};
bool notify_is_waiting(const struct session *s);
/* Takes the session's next notification, or sets *got to false if none is waiting. *out is valid
 * until the next call or until the fiber waits. An error means that notifications were lost, and
 * the caller must close the connection. */
int notify_next(struct task *task, struct session *s, struct notification *out, bool *got,
                struct err *err) MUST_CHECK;

#endif
