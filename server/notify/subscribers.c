/* subscribers.c: the channel subscriptions and notification queues of one core's sessions. */
#include "server/notify/subscribers.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"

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

/* Consecutive notifications of one message that wait for a subscriber. */
struct run {
    struct list_node link;
    struct notify_message *message; /* The run holds a reference. */
    const char *at, *end;
    uint32_t pid;
};

struct notify_message *notify_message_create(const uint8_t *data, size_t len)
{
    struct notify_message *message = mem_budget_alloc(BUDGET_NOTIFICATIONS, sizeof *message + len);
    atomic_init(&message->ref_count, 1);
    memcpy(message->data, data, len);
    return message;
}

void notify_message_unref(struct notify_message *message)
{
    if (atomic_fetch_sub(&message->ref_count, 1) == 1)
        mem_budget_free(BUDGET_NOTIFICATIONS, message);
}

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
    list_init(&l->runs);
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

static void drop_run(struct subscriber *l, struct run *run)
{
    list_remove(&run->link);
    l->run_count--;
    notify_message_unref(run->message);
    mem_budget_free(BUDGET_NOTIFICATIONS, run);
}

static void drop_queue(struct subscriber *l)
{
    drop_waiting(l);
    list_each_safe(struct run, run, &l->runs, link) drop_run(l, run);
}

void subscriber_destroy(struct subscriber *l)
{
    subscriber_remove(l, NULL);
    drop_queue(l);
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

/* One message is copied for every listener, by a task that the memory defense cannot cancel. Under
 * pressure, the listeners therefore share all but a few notifications. */
static size_t copy_bytes_max(void)
{
    enum { UNDER_PRESSURE_BYTES = 16 * 1024 };
    size_t bytes = (size_t)OPTIMIZATION(listener_copy_bytes);
    bool is_short = mem_budget_pressure() != MEM_PRESSURE_NONE;
    return is_short && bytes > UNDER_PRESSURE_BYTES ? UNDER_PRESSURE_BYTES : bytes;
}

/* Copies the only notification of `note`. Returns false if it does not fit into l->waiting. */
static bool add_copy(struct subscriber *l, const struct run *note)
{
    size_t len = (size_t)(note->end - note->at), bytes = sizeof note->pid + len;
    bool is_full = l->run_count || l->waiting.len + bytes > copy_bytes_max();
    if (is_full || !mem_charge(&l->session->account, bytes))
        return false;

    int64_t spare = spare_bytes(l);
    buf_put_le32(&l->waiting, note->pid);
    buf_put(&l->waiting, note->at, len);
    mem_budget_add(BUDGET_NOTIFICATIONS, spare_bytes(l) - spare);
    return true;
}

/* Queues `note` without copying it. Returns false if the node cannot keep its message. */
static bool add_run(struct subscriber *l, const struct run *note)
{
    enum { RUNS_MAX = 1 << 19 }; /* drop_queue frees them without yielding. */
    struct run *last = l->run_count ? container_of(list_last(&l->runs), struct run, link) : NULL;
    if (last && last->end == note->at) {
        last->end = note->end;
        return true;
    }
    if (l->run_count == RUNS_MAX || !mem_budget_has_room(BUDGET_NOTIFICATIONS, sizeof *note))
        return false;

    struct run *run = mem_budget_alloc(BUDGET_NOTIFICATIONS, sizeof *run);
    *run = *note;
    atomic_fetch_add(&run->message->ref_count, 1);
    list_push_back(&l->runs, &run->link);
    l->run_count++;
    return true;
}

static void give(struct subscriber *l, const struct run *note)
{
    if (l->state != SUBSCRIBER_WHOLE)
        return;
    if (!add_copy(l, note) && !add_run(l, note)) {
        l->state = SUBSCRIBER_FULL;
        drop_queue(l);
    }
    wake_client(l);
}

void subscribers_give(struct task *task, struct subscribers *all, struct notify_message *message,
                      struct notes notes, bool in_doubt)
{
    const char *channel, *payload;
    while (notify_codec_next(&notes, &channel, &payload)) {
        struct channel_key key = make_key(notes.db_oid, channel);
        struct channel *c = hashmap_get(&all->channels, key.bytes, key.len);
        uint32_t units = 1;
        if (c) {
            struct run note = {
                .message = message, .at = channel, .end = notes.at, .pid = notes.pid};
            list_each(struct subscription, sub, &c->subscriptions, link)
            {
                if (in_doubt)
                    subscriber_lose(sub->subscriber);
                else
                    give(sub->subscriber, &note);
                units += 1 + TASK_BYTES((size_t)(notes.at - channel));
            }
        }
        task_tick(task, units);
    }
}

bool subscriber_has_news(const struct subscriber *l)
{
    return l->taken < l->waiting.len || l->run_count || l->state != SUBSCRIBER_WHOLE;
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

/* A run is freed by the call after its last notification, because *out points into its message. */
static bool take_from_runs(struct subscriber *l, struct notification *out)
{
    list_each_safe(struct run, run, &l->runs, link)
    {
        struct notes rest = {.at = run->at, .end = run->end};
        if (notify_codec_next(&rest, &out->channel, &out->payload)) {
            out->pid = run->pid;
            run->at = rest.at;
            return true;
        }
        drop_run(l, run);
    }
    return false;
}

int subscriber_next(struct subscriber *l, struct notification *out, bool *got, struct err *err)
{
    *got = l->taken < l->waiting.len;
    if (!*got) {
        drop_waiting(l);
        *got = take_from_runs(l, out);
        return *got || l->state == SUBSCRIBER_WHOLE ? 0 : report_loss(l, err);
    }
    const char *first = (const char *)l->waiting.data;
    struct notes rest = {.at = first + l->taken + sizeof out->pid, .end = first + l->waiting.len};
    out->pid = load_le32(l->waiting.data + l->taken);
    notify_codec_next(&rest, &out->channel, &out->payload);
    l->taken = (size_t)(rest.at - first);
    return 0;
}
