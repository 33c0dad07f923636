/* deferred_events.h: the transaction's queue of deferred triggers and deferred constraint checks.
 *
 * Events fire in the order in which they were queued, at COMMIT or when SET CONSTRAINTS makes their
 * constraint immediate. An event that has fired leaves the queue. It is kept with a sequence number
 * of the transaction, and returns to the queue if a rollback to a savepoint voids that number.
 *
 * An event fires as the role that queued it (deferred_events_choose_role), and in a
 * security-restricted operation if it was queued in one (run_as_owner.h). If the current user has
 * changed, it also gets its search path back, so that one role cannot choose what names mean in
 * code that runs as another.
 *
 * Invariant: the events that have fired form a stack, so those that were rolled back are on top.
 */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_DEFERRED_EVENTS_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_DEFERRED_EVENTS_H

#include "server/session/session.h"

enum { DEFERRED_EVENTS_AT_ONCE_MAX = 512 };

/* The first member of every kind of event. Events are allocated in the transaction's arena. */
struct deferred_event {
    const struct deferred_kind *kind;
    const struct deferred_origin *origin;
    struct deferred_event *next;
    uint64_t number; /* The event's position in the order of the queue. */
    /* The transaction's sequence number when the event was queued. The event does not fire if that
     * number is rolled back. */
    uint32_t queued_seq;
    /* The transaction's sequence number when the event fired. Valid only after it has fired. */
    uint32_t fired_seq;
};

struct deferred_kind {
    /* How many consecutive events of this kind `fire` accepts. */
    uint32_t count_max;
    /* Returns whether the event's constraint is deferred at present. */
    bool (*is_deferred)(struct session *s, const struct deferred_event *event);
    /* Fires `count` consecutive events of this kind. */
    int (*fire)(struct task *task, struct session *s, struct deferred_event *const *events,
                uint32_t count, struct err *err);
};

/* Returns the role for a trigger or check that runs later than the write that caused it. That is
 * `writer`. Under version 15, the current user stays if it has no more rights than `writer`. */
uint32_t deferred_events_choose_role(struct session *s, uint32_t writer);
/* Appends an event. Fails with out_of_memory (53200) if the session has exceeded its limit. */
MUST_CHECK int deferred_events_add(struct session *s, struct deferred_event *event,
                                   const struct deferred_kind *kind, struct err *err);
/* Returns whether work may be added to `event` instead of a new event. It may if the event is still
 * pending, has the session's present origin, and is followed only by events that fire with it. */
bool deferred_events_may_extend(struct session *s, const struct deferred_event *event);
/* Returns the first event that has not fired, or NULL. */
struct deferred_event *deferred_events_first(struct session *s);
/* Fires all queued events if `at_commit` is true. Otherwise it fires only those whose constraint is
 * no longer deferred. */
MUST_CHECK int deferred_events_fire(struct task *task, struct session *s, bool at_commit,
                                    struct err *err);
/* Returns whether a sequence number of the session's transaction has been rolled back. */
bool deferred_events_is_void(struct session *s, uint32_t seq);

#endif
