/* pending.h: a node's queue of transactions whose notifications it has received but not yet
 * delivered, in an order on which all nodes agree (Skeen's atomic multicast).
 *
 * N1. A node proposes a position for an arriving transaction, above all that it has proposed or
 *     learned, and above the sender's clock.
 * N2. The final position is the highest proposal. The sender's clock reaches it before the commit,
 *     so a dependent transaction comes later, whichever nodes have listeners by then.
 * N3. A transaction is delivered once it has committed and all that are ahead of it have ended.
 *     A position only rises, so none can move ahead of it afterward.
 *
 * tests/model/notify_explorer.c checks these rules. Any core may call these functions.
 */
#ifndef CAIRN_SERVER_NOTIFY_PENDING_H
#define CAIRN_SERVER_NOTIFY_PENDING_H

#include "base/runtime/sync.h"
#include "server/notify/subscribers.h"

struct notify_queue_core {
    struct subscribers subscribers;
    /* The transactions whose notifications this core must deliver, linked by held_copy.link.
     * Protected by held.lock. */
    struct list inbox;
    /* The number of the transaction that a fiber is delivering, or 0 if no fiber drains the inbox.
     */
    uint64_t giving;
    struct wait_queue changed; /* It is woken when transactions have left the queue or the inbox. */
};

struct held {
    struct runtime *runtime;
    struct notify_queue_core *cores;
    struct lock lock;
    struct list queue;
    uint64_t bytes;
    hlc_time last_position;
    uint64_t last_arrival, last_number; /* They count the arrived and the released transactions. */
    uint32_t waiter_count;              /* The sessions in notify_pending_await. */
};

void notify_pending_init(struct held *h, struct runtime *runtime);
void notify_pending_done(struct held *h);
/* Queues a transaction's notifications, given in the format of notify_codec.h. Sets *position
 * to the node's proposal, also if the transaction is already queued. Fails with
 * program_limit_exceeded (54000) if the queue is full. */
int notify_pending_add(struct held *h, const uint8_t *data, size_t len, bool is_early, mono_ns now,
                       hlc_time *position, struct err *err) MUST_CHECK;
/* Moves a transaction to its final position, and delivers whatever that unblocks. */
void notify_pending_place(struct task *task, struct held *h, const struct kv_txn_id *id,
                          hlc_time position);
/* Records a transaction's outcome and delivers whatever that unblocks. Does nothing if the
 * transaction is not queued or has already ended. */
void notify_pending_end(struct task *task, struct held *h, const struct kv_txn_id *id,
                        enum notify_outcome outcome);
/* Waits until the task's core has delivered the queued transactions that their senders may have
 * reported as committed, and that concern the subscriber `l`. If `l` is NULL, all concern it.
 * Only those from the first with `is_early` (relay.h) up to `own`, which may be NULL, count, and
 * those that `l` has sent itself. `self` is this node. The wait ends if the task is canceled. */
void notify_pending_await(struct task *task, struct held *h, const struct subscriber *l,
                          const struct kv_txn_id *own, node_id self);
/* Returns the ID and arrival time of the transaction at the head of the queue, which all others
 * wait for. Returns false if the queue is empty. */
bool notify_pending_first(struct held *h, struct kv_txn_id *id, mono_ns *since);
/* Returns the fraction of the queue's capacity that is in use, from 0 to 1. */
double notify_pending_usage(struct held *h);

#endif
