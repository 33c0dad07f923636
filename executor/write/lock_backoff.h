/* lock_backoff.h: avoids deadlocks of an UPDATE or DELETE whose rows are in several tablets.
 *
 * Requests go group by group, whereas clients lock rows in the order of their keys. A request
 * therefore waits only briefly. If it is blocked, the statement releases these locks, waits for one
 * blocked row, and starts again. To avoid starvation, it finally leaves the rows unlocked, and the
 * caller waits for them group by group (transactions.md, W9).
 *
 * Rows in many groups are first requested from all of them at once, without a wait (W15).
 */
#ifndef CAIRN_EXECUTOR_WRITE_LOCK_BACKOFF_H
#define CAIRN_EXECUTOR_WRITE_LOCK_BACKOFF_H

#include "executor/write/lock_recheck.h"

/* What is rolled back if a request is blocked. */
enum lock_backoff_scope {
    LOCK_BACKOFF_NONE,
    LOCK_BACKOFF_REQUEST,   /* The request has all rows of the statement. */
    LOCK_BACKOFF_STATEMENT, /* The statement yields, and its next attempt locks ahead. */
};

struct lock_backoff {
    const struct relock *lock;
    const struct bytes_view *keys;
    uint32_t count;
};

/* Locks or writes the rows, and has no other effect if it fails. */
typedef int lock_request_fn(void *arg, struct err *err);

/* Calls `request`. If it is blocked, backs off as relock.backoff says, and may call it again. */
MUST_CHECK int lock_backoff_run(struct lock_backoff rows, lock_request_fn *request, void *arg,
                                struct err *err);
/* Prepares for several requests that are going to write the rows. Sets *scope if the statement can
 * be repeated unnoticed, and otherwise locks the rows. Does nothing if they are in one tablet. */
MUST_CHECK int lock_backoff_prepare(struct lock_backoff rows, bool has_triggers, uint8_t *scope,
                                    struct err *err);

#endif
