/* retry_point.h: hidden retries, after which work has taken effect once (transactions.md, H2).
 *
 * A retry point is a savepoint together with the session state that a rollback leaves alone. Every
 * loop that repeats a session's work has this form:
 *
 *     retry_point_init
 *     while the work fails, and retry_point_admits its retry_point_classify
 *         retry_point_restore
 *     retry_point_done
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_RETRY_POINT_H
#define CAIRN_SERVER_QUERY_PORTAL_RETRY_POINT_H

#include "server/query/portal/portal.h"
#include "server/session/session_retry.h"

/* Pushes a point on the session's stack. The work must begin a storage statement or call
 * kv_savepoint before it writes or locks. */
void retry_point_init(struct retry_point *point, struct session *s);
/* Pops the innermost point. */
void retry_point_done(struct retry_point *point, struct session *s);
/* Lets the point's statement, or a calling one that has locked rows, yield (kv_yield.h). The caller
 * ends this by passing the result to kv_yield_exchange. */
struct kv_yield *retry_point_allow_yield(struct retry_point *point, struct kv_txn *txn);

/* Returns the kind of retry that could overcome the error of an attempt. `can_replan` says whether
 * the next attempt would make its own plans. */
enum kv_retry retry_point_classify(struct session *s, bool can_replan, const struct err *err);
/* Returns whether the session can return to the point for such a retry. If it cannot, an internal
 * error that only asks for the retry becomes serialization_failure (40001). `err` may be NULL. */
bool retry_point_admits(const struct retry_point *point, const struct session *s,
                        enum kv_retry retry, struct err *err);
/* Undoes an attempt, and waits until the next one can succeed. It discards the notices that have
 * not been sent, but the caller must ensure that no rows have been. Fails if a wait fails. */
int retry_point_restore(struct task *task, struct retry_point *point, struct session *s,
                        enum kv_retry retry, struct err *err) MUST_CHECK;

/* Runs that whole loop for work that delivers no rows, and returns the result of its last attempt.
 */
int retry_point_run(struct task *task, struct session *s,
                    int (*work)(struct task *task, void *arg, struct err *err), void *arg,
                    struct err *err) MUST_CHECK;

/* Returns whether `err` is caused by the server's own work, such as a read restart or a failover.
 * PostgreSQL would not have raised it, so no exception handler may see it. */
bool retry_point_hides_error(const struct session *s, const struct err *err);
/* Returns the kind of retry that debug_optimizations forces after a successful attempt, or
 * KV_RETRY_NONE. A retry is forced only where it cannot change the result. */
enum kv_retry retry_point_force(const struct retry_point *point, const struct session *s,
                                const struct portal *p, bool to_client);
/* Records that `cursor` is moved or closed, which bars the points that are newer than it. */
void retry_point_note_cursor(struct session *s, const struct portal *cursor);
/* Records that the session's transaction is ending. */
void retry_point_note_end(struct session *s, bool is_committed);

#endif
