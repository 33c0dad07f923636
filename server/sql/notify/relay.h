/* relay.h: notifications between nodes.
 *
 *     LISTENS  node                somebody listens there. Answered once the transactions have
 *                                  ended that were committing, and may have passed it over
 *     INTENT   notes (notify_codec.h)     -> enum intent_answer
 *     OUTCOME  transaction, u8     enum notify_outcome
 *     IS_OPEN  transaction         -> u8: its gateway is still going to tell
 *
 * A message counts as delivered when it is answered, or its node has lost its lease
 * (catalog/catalog_lease.h). So a node that was without a lease gives up its listeners, and forgets
 * which of the others have none. A transaction whose gateway does not tell its outcome is in doubt.
 */
#ifndef CAIRN_SERVER_SQL_NOTIFY_RELAY_H
#define CAIRN_SERVER_SQL_NOTIFY_RELAY_H

#include "server/sql/notify/subscribers.h"
#include "storage/tablet/store.h"

/* A transaction of this node between its INTENT and its OUTCOME. */
struct relay_txn {
    struct list_node link;
    struct kv_txn_id id;
    node_set told; /* that may hold it */
};

/* A listener without channels, of whom every node knows. */
int relay_listen(struct task *task, struct session *s, struct subscriber **out,
                 struct err *err) MUST_CHECK;
void relay_unlisten(struct subscriber *take_subscriber);

/* Gives it its id. relay_end follows, whatever relay_intend says. */
void relay_begin(struct sql_node *node, struct relay_txn *t);
int relay_intend(struct task *task, struct sql_node *node, struct relay_txn *t,
                 const struct buf *notes, struct err *err) MUST_CHECK;
void relay_end(struct task *task, struct sql_node *node, struct relay_txn *t,
               enum notify_outcome outcome);

#endif
