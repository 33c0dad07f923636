/* pending.h: the transactions whose notifications a node has been handed, in the order they came.
 *
 * One is given to the listeners when it has committed and all before it have ended: its INTENT came
 * while it had its locks, so that whoever depends on it stands behind it. Any core.
 */
#ifndef CAIRN_SERVER_SQL_NOTIFY_PENDING_H
#define CAIRN_SERVER_SQL_NOTIFY_PENDING_H

#include "server/sql/notify/subscribers.h"

struct held_core {
    struct subscribers subscribers;
    struct list inbox; /* struct held_copy.link; under the lock */
    bool giving;       /* a fiber works it off */
};

struct held {
    struct runtime *runtime;
    struct held_core *cores;
    struct lock lock;
    struct list queue;
    uint64_t bytes;
};

void held_init(struct held *h, struct runtime *runtime);
void held_done(struct held *h);
/* Bytes of notify_codec.h; the second time for a transaction nothing happens. 54000: there is no
 * room. */
int held_add(struct held *h, const uint8_t *data, size_t len, mono_ns now,
             struct err *err) MUST_CHECK;
/* Nothing happens for one that is not held, or has ended. */
void held_end(struct task *task, struct held *h, const struct kv_txn_id *id,
              enum notify_outcome outcome);
/* The one that all others wait for; false: none. */
bool held_first(struct held *h, struct kv_txn_id *id, mono_ns *since);
double held_usage(struct held *h);

#endif
