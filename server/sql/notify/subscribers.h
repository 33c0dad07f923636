/* subscribers.h: the sessions of one core that listen, by channel, and what waits for each.
 *
 * All of it belongs to that core.
 */
#ifndef CAIRN_SERVER_SQL_NOTIFY_SUBSCRIBERS_H
#define CAIRN_SERVER_SQL_NOTIFY_SUBSCRIBERS_H

#include "server/sql/notify/notify.h"
#include "server/sql/notify/notify_codec.h"

struct subscribers {
    struct hashmap channels; /* by database and name */
    struct list all;         /* struct subscriber.link */
};

struct subscriber {
    struct session *session;
    struct subscribers *of;
    struct list_node link;
    uint64_t since_us;       /* store clock when it began to tell the other nodes */
    struct hashmap channels; /* its subscriptions, by name */
    struct buf waiting;      /* u32 pid, channel NUL payload NUL ...; charged to the session */
    size_t taken;            /* bytes of that */
    enum { SUBSCRIBER_WHOLE, SUBSCRIBER_FULL, SUBSCRIBER_MISSED } state;
};

void subscribers_init(struct subscribers *all);
void subscribers_done(struct subscribers *all);
/* Hands a transaction's notifications out. in_doubt: nobody knows whether it has committed, so that
 * those who would get one are lost. */
void subscribers_give(struct task *task, struct subscribers *all, struct notes notes,
                      bool in_doubt);

struct subscriber *subscriber_create(struct subscribers *of, struct session *s, uint64_t since_us);
void subscriber_destroy(struct subscriber *l);
void subscriber_add(struct subscriber *l, const char *channel);
void subscriber_remove(struct subscriber *l, const char *channel); /* NULL: all */
/* It may have missed something: what waits is still told, then the error. */
void subscriber_lose(struct subscriber *l);
bool subscriber_has_news(const struct subscriber *l);
int subscriber_next(struct subscriber *l, struct notification *out, bool *got,
                    struct err *err) MUST_CHECK;

#endif
