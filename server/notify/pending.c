/* pending.c: queues received notifications until their transactions end, then hands them to every
 * core. */
#include "server/notify/pending.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/mem_budget.h"

/* The first RESERVED_BYTES of the queue do not depend on what slow listeners hold. The budget has
 * already been charged for `bytes`. The caller must hold h->lock. */
static bool has_room(const struct held *h, size_t bytes)
{
    enum { RESERVED_BYTES = 128 << 20 };
    uint64_t total = h->bytes + bytes;
    return total <= mem_budget_share(BUDGET_NOTIFICATIONS) &&
           (total <= RESERVED_BYTES || mem_budget_has_room(BUDGET_NOTIFICATIONS, 0));
}

struct held_copy {
    struct list_node link;
    struct held_txn *txn;
};

struct held_txn {
    struct list_node link;
    struct notes notes;
    struct notify_message *message;
    size_t bytes; /* The total memory that this entry uses. */
    uint64_t number;
    mono_ns since;
    bool is_early, ended, in_doubt, aborted;
    /* The number of cores that have not delivered the transaction's notifications yet. */
    uint32_t n_left;
    struct held_copy copies[]; /* One inbox link per core. */
};

void notify_pending_init(struct held *h, struct runtime *runtime)
{
    *h = (struct held){.runtime = runtime};
    h->cores = mem_zalloc(runtime->core_count, sizeof *h->cores);
    for (uint32_t i = 0; i < runtime->core_count; i++) {
        subscribers_init(&h->cores[i].subscribers);
        list_init(&h->cores[i].inbox);
        wait_queue_init(&h->cores[i].changed);
    }
    lock_init(&h->lock);
    list_init(&h->queue);
}

static void free_txn(struct held_txn *t)
{
    notify_message_unref(t->message);
    mem_budget_free(BUDGET_NOTIFICATIONS, t);
}

static struct held_txn *first_txn(const struct held *h)
{
    struct list_node *first = list_first(&h->queue);
    return first ? container_of(first, struct held_txn, link) : NULL;
}

void notify_pending_done(struct held *h)
{
    list_each_safe(struct held_txn, t, &h->queue, link) free_txn(t);
    for (uint32_t i = 0; i < h->runtime->core_count; i++)
        subscribers_done(&h->cores[i].subscribers);
    free(h->cores);
    lock_done(&h->lock);
}

static struct held_txn *find_txn(struct held *h, const struct kv_txn_id *id)
{
    list_each(struct held_txn, t, &h->queue,
              link) if (memcmp(&t->notes.id, id, sizeof *id) == 0) return t;
    return NULL;
}

int notify_pending_add(struct held *h, const uint8_t *data, size_t len, bool is_early, mono_ns now,
                       struct err *err)
{
    size_t own = sizeof(struct held_txn) + h->runtime->core_count * sizeof(struct held_copy);
    struct held_txn *t = mem_budget_zalloc(BUDGET_NOTIFICATIONS, 1, own);
    t->message = notify_message_create(data, len);
    t->bytes = own + len;
    t->since = now;
    t->is_early = is_early;
    int rc = notify_codec_decode(t->message->data, len, &t->notes, err);
    lock_take(&h->lock);
    bool is_new = !rc && !find_txn(h, &t->notes.id);
    bool fits = has_room(h, t->bytes);
    if (is_new && fits) {
        h->bytes += t->bytes;
        t->number = ++h->last_number;
        list_push_back(&h->queue, &t->link);
    }
    lock_give(&h->lock);
    if (!is_new || !fits)
        free_txn(t);
    if (is_new && !fits)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "too many notifications in the NOTIFY queue");
    return rc;
}

/* Frees a transaction's entry. The caller must hold h->lock. */
static void release_txn(struct held *h, struct held_txn *t)
{
    h->bytes -= t->bytes;
    free_txn(t);
}

/* Delivers the notifications of the transactions in the current core's inbox to its listening
 * sessions. Only one fiber per core does this at a time, which preserves the order. That fiber also
 * delivers whatever arrives while it runs. */
static void deliver_inbox(struct task *task, void *arg)
{
    struct held *h = arg;
    struct notify_queue_core *core = &h->cores[task->core->index];
    if (core->giving)
        return;
    lock_take(&h->lock);
    for (struct list_node *at; (at = list_pop_front(&core->inbox));) {
        struct held_txn *t = container_of(at, struct held_copy, link)->txn;
        core->giving = t->number;
        lock_give(&h->lock);
        subscribers_give(task, &core->subscribers, t->message, t->notes, t->in_doubt);
        wait_queue_wake_all(&core->changed);
        lock_take(&h->lock);
        if (--t->n_left == 0)
            release_txn(h, t);
    }
    lock_give(&h->lock);
    core->giving = 0;
    wait_queue_wake_all(&core->changed);
}

/* Moves the ended transactions at the head of the queue into every core's inbox, and drops those
 * that aborted. Returns true if the cores have new work. The caller must hold h->lock. */
static bool release_ended(struct held *h)
{
    bool any = false;
    for (struct held_txn *t; (t = first_txn(h)) && t->ended;) {
        list_remove(&t->link);
        if (t->aborted) {
            any |= h->waiter_count != 0;
            release_txn(h, t);
            continue;
        }
        any = true;
        t->n_left = h->runtime->core_count;
        for (uint32_t i = 0; i < t->n_left; i++) {
            t->copies[i].txn = t;
            list_push_back(&h->cores[i].inbox, &t->copies[i].link);
        }
    }
    return any;
}

void notify_pending_end(struct task *task, struct held *h, const struct kv_txn_id *id,
                        enum notify_outcome outcome)
{
    lock_take(&h->lock);
    struct held_txn *t = find_txn(h, id);
    if (t && !t->ended) {
        t->ended = true;
        t->aborted = outcome == NOTIFY_ABORTED;
        t->in_doubt = outcome == NOTIFY_UNKNOWN;
    }
    bool any = release_ended(h);
    lock_give(&h->lock);
    for (uint32_t i = 0; any && i < h->runtime->core_count; i++)
        core_call(task, h->runtime->cores[i], TASK_TXN, deliver_inbox, h);
}

/* Long messages are not searched, because the caller holds h->lock. */
static bool concerns(const struct held_txn *t, const struct subscriber *l)
{
    enum { SEARCHED_BYTES_MAX = 16384 };
    struct notes notes = t->notes;
    const char *channel = NULL, *payload = NULL;
    if (!l)
        return true;
    if (notes.db_oid != l->session->db_oid)
        return false;
    if (t->bytes > SEARCHED_BYTES_MAX)
        return true;
    while (notify_codec_next(&notes, &channel, &payload))
        if (hashmap_get(&l->channels, channel, strlen(channel)))
            return true;
    return false;
}

/* Returns the number of the first transaction that the core has yet to deliver, or UINT64_MAX. The
 * caller must hold h->lock. */
static uint64_t find_first_undelivered(const struct held *h, const struct notify_queue_core *core)
{
    const struct list_node *first = list_first(&core->inbox);
    if (core->giving)
        return core->giving;
    if (first)
        return container_of(first, struct held_copy, link)->txn->number;
    return first_txn(h) ? first_txn(h)->number : UINT64_MAX;
}

void notify_pending_await(struct task *task, struct held *h, const struct subscriber *l,
                          const struct kv_txn_id *own, node_id self)
{
    struct notify_queue_core *core = &h->cores[task->core->index];
    lock_take(&h->lock);
    uint64_t last = first_txn(h) ? first_txn(h)->number - 1 : h->last_number;
    bool follows_early = false;
    list_each(struct held_txn, t, &h->queue, link)
    {
        if (own && memcmp(&t->notes.id, own, sizeof *own) == 0)
            break;
        follows_early |= t->is_early;
        /* A session of this node records its outcome here before it answers its client. */
        bool may_be_answered = t->ended ? !t->aborted : t->is_early && t->notes.id.gateway != self;
        bool is_listeners_own = l && t->notes.id.gateway == self && t->notes.pid == l->session->pid;
        if ((follows_early || is_listeners_own) && may_be_answered && concerns(t, l))
            last = t->number;
    }
    h->waiter_count++;
    for (bool is_canceled = false; !is_canceled && find_first_undelivered(h, core) <= last;) {
        lock_give(&h->lock);
        is_canceled = wait_queue_wait(task, &core->changed, TASK_FOREVER) == PARK_CANCELED;
        lock_take(&h->lock);
    }
    h->waiter_count--;
    lock_give(&h->lock);
}

bool notify_pending_first(struct held *h, struct kv_txn_id *id, mono_ns *since)
{
    lock_take(&h->lock);
    const struct held_txn *t = first_txn(h);
    if (t) {
        *id = t->notes.id;
        *since = t->since;
    }
    lock_give(&h->lock);
    return t != NULL;
}

double notify_pending_usage(struct held *h)
{
    lock_take(&h->lock);
    uint64_t bytes = h->bytes;
    lock_give(&h->lock);
    return (double)bytes / (double)mem_budget_share(BUDGET_NOTIFICATIONS);
}
