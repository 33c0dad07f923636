/* deferred_events.c: queues and fires a transaction's deferred triggers and constraint checks. */
#include "server/query/constraint/deferred_events.h"

#include <string.h>

#include "base/hash.h"
#include "base/mem.h"
#include "planner/catalog/privilege/role_compare.h"
#include "server/session/run_as_owner.h"
#include "server/session/session_role.h"
#include "storage/kv_savepoint.h"

/* The state of the session when an event was queued. Consecutive events share equal states. */
struct deferred_origin {
    uint32_t role;
    bool is_restricted;
    const char *search_path;
};

struct deferred_events {
    struct deferred_origin *origin; /* The origin of the latest event. */
    struct deferred_event *first, **end;
    struct deferred_event *fired; /* The stack of events that have fired, most recent first. */
    uint64_t count;
    /* Counts the events removed from or put back into the queue. Either change invalidates a saved
     * position. */
    uint64_t changes;
    /* From this event on, all have the same kind and none has fired. It may be NULL. */
    const struct deferred_event *run;
};

uint32_t deferred_events_choose_role(struct session *s, uint32_t writer)
{
    if (writer == s->role_oid || s->settings->env.pg_version >= PG_18)
        return writer;
    uint64_t key = hash_combine(session_view_key(s), writer);
    if (key != s->who.deferred_role_key)
        s->who.deferred_role =
            role_has_more_rights(&s->view, s->role_oid, writer) ? writer : s->role_oid;
    s->who.deferred_role_key = key;
    return s->who.deferred_role;
}

static const struct deferred_origin *record_origin(struct session *s)
{
    struct deferred_origin *origin = s->txn.deferred->origin;
    const char *path = session_settings_search_path(s->settings);
    if (origin && origin->role == s->role_oid && origin->is_restricted == s->who.runs_as_owner &&
        strcmp(origin->search_path, path) == 0)
        return origin;
    origin = s->txn.deferred->origin = arena_new(&s->txn.arena, struct deferred_origin);
    *origin = (struct deferred_origin){s->role_oid, s->who.runs_as_owner,
                                       arena_strdup(&s->txn.arena, path)};
    return origin;
}

int deferred_events_add(struct session *s, struct deferred_event *event,
                        const struct deferred_kind *kind, struct err *err)
{
    struct deferred_events *queue = s->txn.deferred;
    if (!queue) {
        queue = s->txn.deferred = arena_new(&s->txn.arena, struct deferred_events);
        queue->end = &queue->first;
    }
    *event = (struct deferred_event){.kind = kind,
                                     .origin = record_origin(s),
                                     .number = queue->count++,
                                     .queued_seq = kv_txn_seq(session_kv(s))};
    if (!queue->run || queue->run->kind != kind)
        queue->run = event;
    *queue->end = event;
    queue->end = &event->next;
    return mem_check(s->txn.arena.account, err);
}

bool deferred_events_is_void(struct session *s, uint32_t seq)
{
    return kv_is_rolled_back(s->txn.kv, seq);
}

bool deferred_events_may_extend(struct session *s, const struct deferred_event *event)
{
    const struct deferred_event *run = s->txn.deferred ? s->txn.deferred->run : NULL;
    return run && event->number >= run->number && event->origin == record_origin(s) &&
           !deferred_events_is_void(s, event->queued_seq);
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

/* Moves the event at *link, and the events of the same kind and origin that directly follow it, to
 * the stack of fired events. Stores them in `out` and returns their count. */
static uint32_t take_events(struct session *s, struct deferred_event **link, bool at_commit,
                            struct deferred_event **out)
{
    struct deferred_events *queue = s->txn.deferred;
    const struct deferred_kind *kind = (*link)->kind;
    const struct deferred_origin *origin = (*link)->origin;
    uint32_t count = 0, seq = kv_savepoint(session_kv(s));
    while (*link && (*link)->kind == kind && (*link)->origin == origin && count < kind->count_max &&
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
    queue->run = NULL;
    queue->changes++;
    return count;
}

static int fire_as_origin(struct task *task, struct session *s,
                          struct deferred_event *const *events, uint32_t count, struct err *err)
{
    const struct deferred_origin *origin = events[0]->origin;
    uint32_t role =
        origin->is_restricted ? origin->role : deferred_events_choose_role(s, origin->role);
    if (role == s->role_oid)
        return events[0]->kind->fire(task, s, events, count, err);
    struct session_settings *outside = session_settings_ref(s->settings);
    struct run_as_owner saved = {0};
    struct err later;
    if (origin->is_restricted)
        run_as_owner_begin(s, role, &saved);
    uint32_t acting = session_act_as(s, role);
    int rc = run_as_owner_set_path(s, origin->search_path, err);
    rc = rc ? rc : session_view_refresh(task, s, err);
    rc = rc ? rc : events[0]->kind->fire(task, s, events, count, err);
    int restored =
        run_as_owner_set_path(s, session_settings_search_path(outside), rc ? &later : err);
    session_settings_unref(outside);
    session_act_as(s, acting);
    rc = run_as_owner_end(s, &saved, rc ? rc : restored, err);
    return rc ? rc : session_view_refresh(task, s, err);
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
        rc = fire_as_origin(task, s, events, count, err);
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
