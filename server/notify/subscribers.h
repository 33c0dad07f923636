/* subscribers.h: the listening sessions of one core, indexed by channel, and the notifications
 * queued for each. Only that core may access them. */
#ifndef CAIRN_SERVER_NOTIFY_SUBSCRIBERS_H
#define CAIRN_SERVER_NOTIFY_SUBSCRIBERS_H

#include "server/notify/notify.h"
#include "server/notify/notify_codec.h"

/* The bytes of a received message. All cores share them, and BUDGET_NOTIFICATIONS is charged. */
struct notify_message {
    _Atomic uint32_t ref_count;
    uint8_t data[];
};

/* Copies `data`. The caller has the only reference. */
struct notify_message *notify_message_create(const uint8_t *data, size_t len);
void notify_message_unref(struct notify_message *message);

struct subscribers {
    struct hashmap channels; /* The channels, keyed by database and channel name. */
    struct list all;         /* All subscribers, linked by subscriber.link. */
};

struct subscriber {
    struct session *session;
    struct subscribers *of;
    struct list_node link;
    /* The node's clock (store_clock_us) at the time when the subscriber began to announce itself to
     * the other nodes. */
    uint64_t since_us;
    struct hashmap channels; /* The subscriptions, keyed by channel name. */
    /* The queued notifications, each a u32 PID followed by channel NUL payload NUL. Charged to the
     * session's memory account. */
    struct buf waiting;
    size_t taken; /* The number of bytes of `waiting` that have been delivered. */
    enum { SUBSCRIBER_WHOLE, SUBSCRIBER_FULL, SUBSCRIBER_MISSED } state;
    /* The notifications that follow a full `waiting`. They stay in their messages. */
    struct list runs;
    uint32_t run_count;
};

void subscribers_init(struct subscribers *all);
void subscribers_done(struct subscribers *all);
/* Queues a transaction's notifications for this core's subscribers. If `in_doubt` is true, it is
 * unknown whether the transaction committed, so every subscriber that would receive one is
 * disconnected instead. `notes` points into `message`. */
void subscribers_give(struct task *task, struct subscribers *all, struct notify_message *message,
                      struct notes notes, bool in_doubt);

struct subscriber *subscriber_create(struct subscribers *of, struct session *s, uint64_t since_us);
void subscriber_destroy(struct subscriber *l);
void subscriber_add(struct subscriber *l, const char *channel);
/* Unsubscribes from a channel, or from all channels if `channel` is NULL. */
void subscriber_remove(struct subscriber *l, const char *channel);
/* Marks a subscriber that may have missed a notification. It still receives those that are queued,
 * and then an error. */
void subscriber_lose(struct subscriber *l);
/* Returns true if a notification or an error is waiting to be delivered. */
bool subscriber_has_news(const struct subscriber *l);
int subscriber_next(struct subscriber *l, struct notification *out, bool *got,
                    struct err *err) MUST_CHECK;

#endif
