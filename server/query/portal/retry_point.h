/* retry_point.h: the state of a session that an internal retry of a statement returns to.
 *
 * Storage undoes the rows of a failed attempt. The functions and triggers that the attempt ran may
 * also have changed the session: its settings, cursors, notifications and advisory locks. A retry
 * point records that state before the first attempt, so that the statement takes effect once.
 * Sequence values that an attempt has drawn are not given back, as after any rollback.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_RETRY_POINT_H
#define CAIRN_SERVER_QUERY_PORTAL_RETRY_POINT_H

#include "server/query/portal/portal.h"

struct retry_point {
    struct session_settings *settings, *settings_session; /* Both are counted references. */
    const struct advisory_step *advisory_steps;
    const struct advisory_held *advisory;
    const struct sequence_held *sequences;
    const struct foreign_modes *foreign_modes;
    struct notify_step *notify;
    struct prng random;
    uint32_t lock_count;
    uint64_t portal_count;
    uint64_t output; /* The position in the client's output buffer. */
    /* The session state that these counters track cannot be restored for a retry. They only show
     * whether an attempt to run the statement has changed it. */
    uint64_t catalog_stamp, large_moves, prepared_count, sequence_calls, slot_changes;
};

void retry_point_init(struct retry_point *point, struct session *s);
void retry_point_done(struct retry_point *point);
/* Returns whether a statement that failed with `err` may be retried internally, and sets *retry to
 * the kind of retry. */
bool retry_point_judge_error(struct session *s, const struct portal *p, const struct err *err,
                             enum kv_retry *retry);
/* Returns whether the session can be restored to `point` for a retry. It cannot if the statement in
 * portal `p` did something that cannot be undone and must not happen twice, such as DDL in a
 * function or a FETCH from an older cursor. */
bool retry_point_is_reachable(const struct retry_point *point, const struct session *s,
                              const struct portal *p);
/* Restores the session to the retry point. The kind of `retry` determines whether storage releases
 * the attempt's locks. The caller must undo the rows and discard the output. */
void retry_point_restore(struct task *task, const struct retry_point *point, struct session *s,
                         enum kv_retry retry);
/* Returns the kind of retry that debug_optimizations forces after a successful attempt, or
 * KV_RETRY_NONE. A retry is forced only where it cannot change the result. `alone` is true if the
 * statement is its whole transaction, as for portal_run_retrying. */
enum kv_retry retry_point_force(const struct retry_point *point, const struct session *s,
                                const struct portal *p, bool to_client, bool alone);
/* Records that a function has moved or closed `cursor`. Running statements that started after the
 * cursor was opened can then no longer be retried. */
void retry_point_note_cursor(struct session *s, const struct portal *cursor);

#endif
