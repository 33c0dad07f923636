/* pending.h: a node's queue of transactions whose notifications it has received but not yet
 * delivered, in order of arrival.
 *
 * A transaction's notifications are delivered once it has committed and all transactions ahead of
 * it have ended. The notifications arrived (in an INTENT message) while the transaction still held
 * its locks, so any transaction that depends on it is behind it in the queue. Any core may call
 * these functions.
 */
#ifndef CAIRN_SERVER_NOTIFY_PENDING_H
#define CAIRN_SERVER_NOTIFY_PENDING_H

#include "server/notify/subscribers.h"

struct notify_queue_core {
    struct subscribers subscribers;
    /* The transactions whose notifications this core must deliver, linked by held_copy.link.
     * Protected by held.lock. */
    struct list inbox;
    bool giving; /* True while a fiber is draining the inbox. */
};

struct held {
    struct runtime *runtime;
    struct notify_queue_core *cores;
    struct lock lock;
    struct list queue;
    uint64_t bytes;
};

void notify_pending_init(struct held *h, struct runtime *runtime);
void notify_pending_done(struct held *h);
/* Queues a transaction's notifications, given in the format of notify_codec.h. Does nothing if the
 * transaction is already queued. Fails with program_limit_exceeded (54000) if the queue is full. */
int notify_pending_add(struct held *h, const uint8_t *data, size_t len, mono_ns now,
                       struct err *err) MUST_CHECK;
/* Records a transaction's outcome and delivers whatever that unblocks. Does nothing if the
 * transaction is not queued or has already ended. */
void notify_pending_end(struct task *task, struct held *h, const struct kv_txn_id *id,
                        enum notify_outcome outcome);
/* Returns the ID and arrival time of the transaction at the head of the queue, which all others
 * wait for. Returns false if the queue is empty. */
bool notify_pending_first(struct held *h, struct kv_txn_id *id, mono_ns *since);
/* Returns the fraction of the queue's capacity that is in use, from 0 to 1. */
double notify_pending_usage(struct held *h);

#endif
