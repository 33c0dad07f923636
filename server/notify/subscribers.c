/* subscribers.c: the channel subscriptions and notification queues of one core's sessions. */
#include "server/notify/subscribers.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/mem_budget.h"

enum { WAITING_BYTES_MAX = 64 << 20 };
enum { MAP_ENTRIES_BYTES = 128 }; /* A subscription is in two hash maps. */

struct channel_key {
    size_t len;
    /* The database OID, followed by the NUL-terminated channel name. */
    char bytes[sizeof(uint32_t) + NOTIFY_CHANNEL_MAX + 1];
};

struct channel {
    struct channel_key key;
    struct list subscriptions;
};

struct subscription {
    struct list_node link;
    struct channel *channel;
    struct subscriber *subscriber;
};

static struct channel_key make_key(uint32_t db_oid, const char *name)
{
    size_t len = strlen(name);
    struct channel_key key = {.len = sizeof db_oid + len};
    assert(len <= NOTIFY_CHANNEL_MAX);
    memcpy(key.bytes, &db_oid, sizeof db_oid);
    memcpy(key.bytes + sizeof db_oid, name, len + 1);
    return key;
}

static const char *name_of(const struct channel *c)
{
    return c->key.bytes + sizeof(uint32_t);
}

void subscribers_init(struct subscribers *all)
{
    hashmap_init(&all->channels);
    list_init(&all->all);
}

void subscribers_done(struct subscribers *all)
{
    assert(list_is_empty(&all->all));
    hashmap_done(&all->channels);
}

/* ---- subscriptions ---- */

struct subscriber *subscriber_create(struct subscribers *of, struct session *s, uint64_t since_us)
{
    struct subscriber *l = mem_zalloc(1, sizeof *l);
    l->session = s;
    l->of = of;
    l->since_us = since_us;
    hashmap_init(&l->channels);
    list_push_back(&of->all, &l->link);
    return l;
}

/* The session's account has the waiting bytes, but not the rest of their buffer. */
static int64_t spare_bytes(const struct subscriber *l)
{
    return (int64_t)(l->waiting.cap - l->waiting.len);
}

static void drop_waiting(struct subscriber *l)
{
    mem_budget_add(BUDGET_NOTIFICATIONS, -spare_bytes(l));
    mem_release(&l->session->account, l->waiting.len);
    buf_done(&l->waiting);
    l->taken = 0;
}

void subscriber_destroy(struct subscriber *l)
{
    subscriber_remove(l, NULL);
    drop_waiting(l);
    hashmap_done(&l->channels);
    list_remove(&l->link);
    free(l);
}

void subscriber_add(struct subscriber *l, const char *channel)
{
    if (hashmap_get(&l->channels, channel, strlen(channel)))
        return;
    struct channel_key key = make_key(l->session->db_oid, channel);
    struct channel *c = hashmap_get(&l->of->channels, key.bytes, key.len);
    if (!c) {
        c = mem_zalloc(1, sizeof *c);
        c->key = key;
        list_init(&c->subscriptions);
        hashmap_put(&l->of->channels, c->key.bytes, key.len, c);
    }
    struct subscription *sub = mem_zalloc(1, sizeof *sub);
    sub->channel = c;
    sub->subscriber = l;
    list_push_back(&c->subscriptions, &sub->link);
    hashmap_put(&l->channels, name_of(c), strlen(channel), sub);
    mem_charge_always(&l->session->account, sizeof *sub + sizeof *c + MAP_ENTRIES_BYTES);
}

static void unsubscribe(struct subscriber *l, struct subscription *sub)
{
    if (!sub)
        return;
    struct channel *c = sub->channel;
    mem_release(&l->session->account, sizeof *sub + sizeof *c + MAP_ENTRIES_BYTES);
    list_remove(&sub->link);
    free(sub);
    if (!list_is_empty(&c->subscriptions))
        return;
    hashmap_remove(&l->of->channels, c->key.bytes, c->key.len);
    if (!l->of->channels.count)
        hashmap_done(&l->of->channels); /* A map never shrinks by itself. */
    free(c);
}

void subscriber_remove(struct subscriber *l, const char *channel)
{
    if (channel) {
        unsubscribe(l, hashmap_remove(&l->channels, channel, strlen(channel)));
        return;
    }
    for (size_t i = 0; i < l->channels.entry_count; i++)
        unsubscribe(l, l->channels.entries[i].value);
    hashmap_clear(&l->channels);
}

/* ---- queued notifications ---- */

static void wake_client(const struct subscriber *l)
{
    struct session_client *client = l->session->client;
    if (client->ops->notified)
        client->ops->notified(client);
}

void subscriber_lose(struct subscriber *l)
{
    if (l->state == SUBSCRIBER_WHOLE)
        l->state = SUBSCRIBER_MISSED;
    wake_client(l);
}

static void give(struct subscriber *l, uint32_t pid, const char *channel, const char *payload)
{
    size_t bytes = sizeof pid + strlen(channel) + strlen(payload) + 2;
    if (l->state != SUBSCRIBER_WHOLE)
        return;
    if (l->waiting.len + bytes <= WAITING_BYTES_MAX && mem_charge(&l->session->account, bytes)) {
        int64_t spare = spare_bytes(l);
        buf_put_le32(&l->waiting, pid);
        notify_codec_add(&l->waiting, channel, payload);
        mem_budget_add(BUDGET_NOTIFICATIONS, spare_bytes(l) - spare);
    } else {
        l->state = SUBSCRIBER_FULL;
        drop_waiting(l);
    }
    wake_client(l);
}

void subscribers_give(struct task *task, struct subscribers *all, struct notes notes, bool in_doubt)
{
    const char *channel, *payload;
    while (notify_codec_next(&notes, &channel, &payload)) {
        struct channel_key key = make_key(notes.db_oid, channel);
        struct channel *c = hashmap_get(&all->channels, key.bytes, key.len);
        uint32_t units = 1;
        if (c) {
            list_each(struct subscription, sub, &c->subscriptions, link)
            {
                if (in_doubt)
                    subscriber_lose(sub->subscriber);
                else
                    give(sub->subscriber, notes.pid, channel, payload);
                units += 1 + TASK_BYTES((size_t)(notes.at - channel));
            }
        }
        task_tick(task, units);
    }
}

bool subscriber_has_news(const struct subscriber *l)
{
    return l->taken < l->waiting.len || l->state != SUBSCRIBER_WHOLE;
}

static int report_loss(const struct subscriber *l, struct err *err)
{
    if (l->state == SUBSCRIBER_FULL)
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                "terminating connection because it has too many pending notifications");
    else
        err_set(err, ERR_CONNECTION_FAILURE,
                "terminating connection because it may have missed a notification");
    return err_hint(err,
                    "Reconnect, run LISTEN again, and check for changes that you may have missed.");
}

int subscriber_next(struct subscriber *l, struct notification *out, bool *got, struct err *err)
{
    *got = l->taken < l->waiting.len;
    if (!*got) {
        drop_waiting(l);
        return l->state == SUBSCRIBER_WHOLE ? 0 : report_loss(l, err);
    }
    const char *first = (const char *)l->waiting.data;
    struct notes rest = {.at = first + l->taken + sizeof out->pid, .end = first + l->waiting.len};
    out->pid = load_le32(l->waiting.data + l->taken);
    notify_codec_next(&rest, &out->channel, &out->payload);
    l->taken = (size_t)(rest.at - first);
    return 0;
}
