/* sequence.h: sequences at run time.
 *
 * A sequence's state is a row of CATALOG_SEQUENCE (database, OID: last value, whether it was handed
 * out), changed by transactions of their own: values come one after the other whichever node asks,
 * and the user's rollback gives none back. Only a transaction that has made or altered the sequence
 * draws from it within itself. There is no row until the first use: the sequence starts at its
 * start value. Several values may be taken at once (the rows of one INSERT); they are used up by
 * the statement that took them. With CACHE, the session keeps further values for later statements.
 * Most calls need no transaction, because the leader counts in memory (sequence_draw.h).
 *
 * A statement that draws very often from a counter on another core or node, as in a loop or a
 * trigger, leases the row for some milliseconds at a time (sequence_lease.h).
 *
 * A leader in the sequence's tablespace counts instead, if it has one (sequence_delegate.h).
 *
 * Per session: what currval and lastval answer.
 */
#ifndef CAIRN_SERVER_SEQUENCE_SEQUENCE_H
#define CAIRN_SERVER_SEQUENCE_SEQUENCE_H

#include "server/sequence/row_update.h"
#include "server/session/session.h"

/* n_ahead: so many values will be asked for in a row, this one included (>= 1). */
int sequence_nextval(struct task *task, struct session *s, const struct catalog_view *view,
                     uint32_t oid, uint32_t n_ahead, int64_t *value, struct err *err) MUST_CHECK;
/* Before a transaction commits: all that it has drawn is in the log. 40001: some of it may have
 * been handed out twice. */
int sequence_settle(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* The same for one that is rolled back. */
void sequence_abort(struct task *task, struct session *s);
/* Ends the session's leases, so that a value sent to the client is never given out again. Fails
 * with serialization_failure (40001) if a lease was lost, and the output must then not be sent. */
int sequence_before_output(struct task *task, struct session *s, struct err *err) MUST_CHECK;
int sequence_currval(struct session *s, const struct catalog_view *view, uint32_t oid,
                     int64_t *value, struct err *err) MUST_CHECK;
/* Returns how many values nextval has returned in this session since DISCARD SEQUENCES. */
uint64_t sequence_call_count(const struct session *s);
/* Copy the values of currval and lastval between a session and its proxy (session_forward.h). */
void sequence_currvals_put(const struct session *s, struct buf *out);
void sequence_currvals_take(struct session *s, struct buf_reader *in);
/* Sets currval and lastval as if the session had made the worker's calls. Among the workers of one
 * statement, the value that is furthest along counts. */
void sequence_currvals_adopt(struct session *s, const struct session *worker);
/* Gives currval and lastval the values that they had at a retry point. */
void sequence_currvals_restore(struct session *s, const struct retry_point *point);
uint32_t sequence_last_used(const struct session *s); /* by nextval; 0: none */
int sequence_lastval(struct session *s, const struct catalog_view *view, int64_t *value,
                     struct err *err) MUST_CHECK;
int sequence_setval(struct task *task, struct session *s, const struct catalog_view *view,
                    uint32_t oid, int64_t value, bool is_called, struct err *err) MUST_CHECK;
/* What stands there, without waiting for who alters it. *called false: the value was set, not
 * handed out yet. */
int sequence_peek(struct task *task, struct session *s, const struct catalog_view *view,
                  const struct cat_object *obj, int64_t *last, bool *called,
                  struct err *err) MUST_CHECK;

/* Part of the session's transaction, for DDL (transactions.md, S23). From then on nextval
 * goes through the transaction. Whoever calls them also writes the sequence's object. */
int sequence_lock(struct task *task, struct session *s, const struct cat_object *obj, int64_t *last,
                  bool *called, struct err *err) MUST_CHECK;
int sequence_restart(struct task *task, struct session *s, const struct cat_object *obj,
                     int64_t next, struct err *err) MUST_CHECK;
int sequence_remove(struct task *task, struct session *s, const struct cat_object *obj,
                    struct err *err) MUST_CHECK;
/* Returns whether the transaction has called one of these for the sequence. */
bool sequence_is_held(const struct session *s, uint32_t oid);
/* It has committed: what these did to temporary sequences, whose rows are in memory, stays. */
void sequence_commit_own(struct session *s);
void sequence_session_done(struct session *s);
void sequence_discard(struct session *s); /* DISCARD SEQUENCES */

/* Like row_update_begin, but returns the sequence's exact state instead of its ceiling. It must not
 * be used in a transaction that has already written the row. */
int sequence_row_begin(struct task *task, struct row_update *row, struct datum *columns,
                       bool *found, struct err *err) MUST_CHECK;
/* Takes the values that a delegate has borrowed but not handed out (sequence_delegate.h) out of the
 * state that sequence_row_begin has returned. The result must not be written to the same row. */
int sequence_row_exclude_unused(struct task *task, const struct row_update *row,
                                struct datum *columns, struct err *err) MUST_CHECK;

#endif
