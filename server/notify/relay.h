/* relay.h: the protocol that carries notifications between nodes.
 *
 *     LISTENS  node               The node has a listener. The reply is sent once the committing
 *                                 transactions that may have skipped that node have ended.
 *     INTENT   notifications      See notify_codec.h. The reply is an enum intent_answer, and a
 *                                 le64 with the proposed position (pending.h).
 *     OUTCOME  transaction, u8    The u8 is an enum notify_outcome. The final position follows.
 *     IS_OPEN  transaction        The reply is a u8, true if its node will still send OUTCOME.
 *
 * EARLY_INTENT replaces INTENT if the sender will answer its client
 * before OUTCOME has arrived.
 *
 * A message counts as delivered when it has been answered, or when the receiver has lost its
 * catalog lease (catalog/catalog_lease.h). A node whose lease has lapsed may therefore have missed
 * messages. It disconnects its listeners and forgets which other nodes have none. A transaction
 * whose node never sends its outcome is in doubt.
 */
#ifndef CAIRN_SERVER_NOTIFY_RELAY_H
#define CAIRN_SERVER_NOTIFY_RELAY_H

#include "server/notify/subscribers.h"
#include "storage/tablet/store.h"

/* A transaction of this node that has begun to send its notifications to other nodes (INTENT) but
 * has not finished telling them whether it committed (OUTCOME). */
struct relay_txn {
    struct list_node link;
    struct sql_node *node;
    struct kv_txn_id id;
    hlc_time clock; /* For its notifications. It is 0 until the upgrade is finalized. */
    hlc_time position;
    enum notify_outcome outcome;
    bool is_early;        /* It has sent EARLY_INTENT. */
    struct node_set told; /* The nodes that may have queued the transaction's notifications. */
};

/* Creates a subscriber that has no channels yet, and returns once every node knows that this node
 * has a listener. */
int relay_listen(struct task *task, struct session *s, struct subscriber **out,
                 struct err *err) MUST_CHECK;
void relay_unlisten(struct subscriber *take_subscriber);

/* Creates a transaction. The caller must pass it to relay_tell_outcome, even if relay_intend fails,
 * and then call relay_deliver. */
struct relay_txn *relay_begin(struct sql_node *node) MUST_CHECK;
/* Sends INTENT with the transaction's notifications to every node that may have listeners. Fails if
 * a node's queue is full or a node cannot be reached. */
int relay_intend(struct task *task, struct sql_node *node, struct relay_txn *t,
                 const struct buf *notes, struct err *err) MUST_CHECK;
/* Sends the transaction's OUTCOME to the other nodes that may have queued its notifications. After
 * EARLY_INTENT, it does not wait for them, because their listeners do. */
void relay_tell_outcome(struct task *task, struct relay_txn *take_txn, enum notify_outcome outcome);
/* Records the outcome of one of this node's transactions in this node's own queue. */
void relay_deliver(struct task *task, struct sql_node *node, const struct kv_txn_id *id,
                   enum notify_outcome outcome);
/* Calls notify_pending_await on this node's queue. */
void relay_catch_up(struct task *task, struct sql_node *node, const struct subscriber *l,
                    const struct kv_txn_id *own);

#endif
