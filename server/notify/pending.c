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
    uint64_t arrival, number;
    hlc_time position;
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
                       hlc_time *position, struct err *err)
{
    size_t own = sizeof(struct held_txn) + h->runtime->core_count * sizeof(struct held_copy);
    struct held_txn *t = mem_budget_zalloc(BUDGET_NOTIFICATIONS, 1, own);
    t->message = notify_message_create(data, len);
    t->bytes = own + len;
    t->since = now;
    t->is_early = is_early;
    int rc = notify_codec_decode(t->message->data, len, &t->notes, err);
    lock_take(&h->lock);
    const struct held_txn *known = rc ? NULL : find_txn(h, &t->notes.id);
    bool is_new = !rc && !known;
    bool fits = has_room(h, t->bytes);
    if (is_new && fits) {
        h->bytes += t->bytes;
        t->arrival = ++h->last_arrival;
        t->position = (t->notes.clock > h->last_position ? t->notes.clock : h->last_position) + 1;
        h->last_position = t->position;
        list_push_back(&h->queue, &t->link);
    }
    *position = known ? known->position : t->position;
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
    bool any = h->waiter_count != 0;
    for (struct held_txn *t; (t = first_txn(h)) && t->ended;) {
        list_remove(&t->link);
        if (t->aborted) {
            release_txn(h, t);
            continue;
        }
        any = true;
        t->number = ++h->last_number;
        t->n_left = h->runtime->core_count;
        for (uint32_t i = 0; i < t->n_left; i++) {
            t->copies[i].txn = t;
            list_push_back(&h->cores[i].inbox, &t->copies[i].link);
        }
    }
    return any;
}

/* Releases h->lock, which the caller must hold. */
static void deliver_ended(struct task *task, struct held *h)
{
    bool any = release_ended(h);
    lock_give(&h->lock);
    for (uint32_t i = 0; any && i < h->runtime->core_count; i++)
        core_call(task, h->runtime->cores[i], TASK_TXN, deliver_inbox, h);
}

static bool is_ahead(const struct held_txn *a, const struct held_txn *b)
{
    const struct kv_txn_id *x = &a->notes.id;
    const struct kv_txn_id *y = &b->notes.id;
    if (a->position != b->position)
        return a->position < b->position;
    return x->gateway != y->gateway ? x->gateway < y->gateway : x->number < y->number;
}

void notify_pending_place(struct task *task, struct held *h, const struct kv_txn_id *id,
                          hlc_time position)
{
    lock_take(&h->lock);
    struct held_txn *t = find_txn(h, id);
    h->last_position = position > h->last_position ? position : h->last_position;
    if (!t || t->ended || position <= t->position) {
        lock_give(&h->lock);
        return;
    }

    struct list_node *next = t->link.next;
    t->position = position;
    while (next != &h->queue.head && is_ahead(container_of(next, struct held_txn, link), t))
        next = next->next;
    list_remove(&t->link);
    list_insert_before(next, &t->link);
    deliver_ended(task, h);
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
    deliver_ended(task, h);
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

/* Returns the number of the first released transaction that the core has yet to deliver, or
 * UINT64_MAX. The caller must hold h->lock. */
static uint64_t find_first_undelivered(const struct notify_queue_core *core)
{
    const struct list_node *first = list_first(&core->inbox);
    if (core->giving)
        return core->giving;
    return first ? container_of(first, struct held_copy, link)->txn->number : UINT64_MAX;
}

/* Returns whether the queue has a transaction that notify_pending_await waits for. The caller must
 * hold h->lock. */
static bool has_awaited(struct held *h, const struct subscriber *l, const struct kv_txn_id *own,
                        node_id self, uint64_t last_arrival)
{
    bool follows_early = false;
    list_each(struct held_txn, t, &h->queue, link)
    {
        if (own && memcmp(&t->notes.id, own, sizeof *own) == 0)
            break;
        if (t->arrival > last_arrival)
            continue;

        follows_early |= t->is_early;
        /* A session of this node records its outcome here before it answers its client. */
        bool may_be_answered = t->ended ? !t->aborted : t->is_early && t->notes.id.gateway != self;
        bool is_listeners_own = l && t->notes.id.gateway == self && t->notes.pid == l->session->pid;
        if ((follows_early || is_listeners_own) && may_be_answered && concerns(t, l))
            return true;
    }
    return false;
}

/* The caller must hold h->lock. Returns false if the task is canceled. */
static bool await_change(struct task *task, struct held *h)
{
    h->waiter_count++;
    lock_give(&h->lock);
    bool is_canceled =
        wait_queue_wait(task, &h->cores[task->core->index].changed, TASK_FOREVER) == PARK_CANCELED;
    lock_take(&h->lock);
    h->waiter_count--;
    return !is_canceled;
}

void notify_pending_await(struct task *task, struct held *h, const struct subscriber *l,
                          const struct kv_txn_id *own, node_id self)
{
    lock_take(&h->lock);
    uint64_t last_arrival = h->last_arrival;
    bool goes_on = true;
    while (goes_on && has_awaited(h, l, own, self, last_arrival))
        goes_on = await_change(task, h);

    uint64_t last = h->last_number;
    while (goes_on && find_first_undelivered(&h->cores[task->core->index]) <= last)
        goes_on = await_change(task, h);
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
