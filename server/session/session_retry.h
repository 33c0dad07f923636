/* session_retry.h: the points to which hidden retries can return, and the effects that forbid them.
 *
 * A session has a stack of retry points, one for each running piece of work that may be repeated
 * (query/portal/retry_point.h). Code with an effect that a rollback does not undo must either save
 * the earlier state in these points or bar them (transactions.md, H2 and H3).
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_RETRY_H
#define CAIRN_SERVER_SESSION_SESSION_RETRY_H

#include "server/session/session.h"
#include "storage/kv_yield.h"

struct retry_point {
    struct retry_point *outer;
    uint64_t number; /* The value of session.retry_clock, which each new point advances. */
    uint32_t retry_count, retries_max;
    bool is_whole_transaction; /* The work is all that its transaction does. */
    bool is_barred;            /* An attempt has had an effect that cannot be undone. */
    bool is_aborted;           /* The savepoint's transaction has been aborted. */
    bool releases_locks;       /* The next attempt must not inherit the locks of the last one. */
    struct session_savepoint savepoint;

    /* A rollback to a savepoint leaves the following state alone, but a retry restores it. */
    const struct advisory_step *advisory_steps;
    struct buf currvals; /* server/sequence saves a value here before it first changes it. */
    uint32_t last_sequence;
    struct prng random;
    bool is_random_seeded;
    uint64_t cursor_name_count;
    uint64_t output; /* The position in the client's output. */

    /* These counters only show what an attempt has done. */
    uint64_t catalog_stamp, sequence_calls, slot_changes;

    const struct portal *portal; /* The statement that may yield to this point, or NULL. */
    struct kv_yield yield;
};

/* Records an irreversible change of an object that was created when session.retry_clock was
 * `created_at`. Work that began before then can still be retried, which discards the object. */
static inline void session_bar_retries_after(struct session *s, uint64_t created_at)
{
    for (struct retry_point *p = s->retry_point; p && p->number > created_at; p = p->outer)
        p->is_barred = true;
}

/* Records an effect after which none of the running work may be retried. */
static inline void session_bar_retries(struct session *s)
{
    session_bar_retries_after(s, 0);
}

#endif
