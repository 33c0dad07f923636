/* deferred_events.c: queues and fires a transaction's deferred triggers and constraint checks. */
#include "server/sql/constraint/deferred_events.h"

#include "base/mem.h"
#include "storage/kv_savepoint.h"

struct deferred_events {
    struct deferred_event *first, **end;
    struct deferred_event *fired; /* The stack of events that have fired, most recent first. */
    uint64_t count;
    /* Counts the events removed from or put back into the queue. Either change invalidates a saved
     * position. */
    uint64_t changes;
};

int deferred_events_add(struct session *s, struct deferred_event *event,
                        const struct deferred_kind *kind, struct err *err)
{
    struct deferred_events *queue = s->txn.deferred;
    if (!queue) {
        queue = s->txn.deferred = arena_new(&s->txn.arena, struct deferred_events);
        queue->end = &queue->first;
    }
    *event = (struct deferred_event){
        .kind = kind, .number = queue->count++, .queued_seq = kv_txn_seq(session_kv(s))};
    *queue->end = event;
    queue->end = &event->next;
    return mem_check(s->txn.arena.account, err);
}

bool deferred_events_is_void(struct session *s, uint32_t seq)
{
    return kv_is_rolled_back(s->txn.kv, seq);
}

static void requeue_last_fired(struct deferred_events *queue)
{
    struct deferred_event *event = queue->fired, **link = &queue->first;
    queue->fired = event->next;
    while (*link && (*link)->number < event->number)
        link = &(*link)->next;
    event->next = *link;
    *link = event;
    if (!event->next)
        queue->end = &event->next;
    queue->changes++;
}

struct deferred_event *deferred_events_first(struct session *s)
{
    struct deferred_events *queue = s->txn.deferred;
    if (!queue)
        return NULL;
    while (queue->fired && s->txn.kv && deferred_events_is_void(s, queue->fired->fired_seq))
        requeue_last_fired(queue);
    return queue->first;
}

/* Moves the event at *link, and the events of the same kind that directly follow it, to the stack
 * of fired events. Stores them in `out` and returns their count. */
static uint32_t take_events(struct session *s, struct deferred_event **link, bool at_commit,
                            struct deferred_event **out)
{
    struct deferred_events *queue = s->txn.deferred;
    const struct deferred_kind *kind = (*link)->kind;
    uint32_t count = 0, seq = kv_savepoint(session_kv(s));
    while (*link && (*link)->kind == kind && count < kind->count_max &&
           !deferred_events_is_void(s, (*link)->queued_seq) &&
           (!count || at_commit || !kind->is_deferred(s, *link))) {
        struct deferred_event *event = out[count++] = *link;
        *link = event->next;
        event->next = queue->fired;
        event->fired_seq = seq;
        queue->fired = event;
    }
    if (!*link)
        queue->end = link;
    queue->changes++;
    return count;
}

int deferred_events_fire(struct task *task, struct session *s, bool at_commit, struct err *err)
{
    if (!deferred_events_first(s))
        return 0;
    struct deferred_events *queue = s->txn.deferred;
    struct deferred_event *events[DEFERRED_EVENTS_AT_ONCE_MAX];
    int rc = session_view_refresh(task, s, err);
    for (struct deferred_event **link = &queue->first; !rc && *link;) {
        task_tick(task, 1);
        if (kv_is_rolled_back(session_kv(s), (*link)->queued_seq)) {
            *link = (*link)->next;
            if (!*link)
                queue->end = link;
            queue->changes++;
            continue;
        }
        if (!at_commit && (*link)->kind->is_deferred(s, *link)) {
            link = &(*link)->next;
            continue;
        }
        uint32_t count = take_events(s, link, at_commit, events);
        uint64_t changes = queue->changes;
        rc = events[0]->kind->fire(task, s, events, count, err);
        /* Put failed events back into the queue. They must be checked again even if the caller
         * catches the error. */
        while (rc && queue->fired && queue->fired->fired_seq >= events[0]->fired_seq)
            requeue_last_fired(queue);
        /* Restart from the head if the queue has changed. A trigger may have run SET CONSTRAINTS
         * itself, and may have rolled that back. */
        if (deferred_events_first(s) && changes == queue->changes)
            continue;
        link = &queue->first;
    }
    return rc;
}
