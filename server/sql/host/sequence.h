/* sequence.h: sequences at run time, and the small transactions of one row they are made of.
 *
 * A sequence's state is a row of CATALOG_SEQUENCE (database, OID: last value, whether it was handed
 * out), changed by transactions of their own: values come one after the other whichever node asks,
 * and the user's rollback gives none back. Only a transaction that has made or altered the sequence
 * draws from it within itself. There is no row until the first use: the sequence starts at its
 * start value. Several values may be taken at once (the rows of one INSERT); they are used up by
 * the statement that took them.
 *
 * A client's statement that draws again and again (a loop, a trigger) takes values *to spare*, as
 * many as it has had. No later statement uses them unless nobody else has drawn meanwhile; then
 * they are also given back when the transaction ends. So a session alone leaves no gap.
 *
 * Per session: what currval and lastval answer.
 */
#ifndef CAIRN_SERVER_SQL_SEQUENCE_H
#define CAIRN_SERVER_SQL_SEQUENCE_H

#include "server/sql/session/session.h"

/* n_ahead: so many values will be asked for in a row, this one included (>= 1). */
int sequence_nextval(struct task *task, struct session *s, const struct catalog_view *view,
                     uint32_t oid, uint32_t n_ahead, int64_t *value, struct err *err) MUST_CHECK;
/* Before the transaction lets go of its locks. */
void sequence_give_back(struct task *task, struct session *s);
int sequence_currval(struct session *s, const struct catalog_view *view, uint32_t oid,
                     int64_t *value, struct err *err) MUST_CHECK;
uint32_t sequence_last_used(const struct session *s); /* by nextval; 0: none */
int sequence_lastval(struct session *s, const struct catalog_view *view, int64_t *value,
                     struct err *err) MUST_CHECK;
int sequence_setval(struct task *task, struct session *s, const struct catalog_view *view,
                    uint32_t oid, int64_t value, bool is_called, struct err *err) MUST_CHECK;
/* What stands there, without waiting. *called false: the value was set, not handed out yet. */
int sequence_peek(struct task *task, struct session *s, const struct catalog_view *view,
                  const struct cat_object *obj, int64_t *last, bool *called,
                  struct err *err) MUST_CHECK;

/* Part of the session's transaction, for DDL (docs/transactions.md, S23). From then on nextval
 * goes through the transaction. Whoever calls them also writes the sequence's object. */
int sequence_lock(struct task *task, struct session *s, const struct cat_object *obj, int64_t *last,
                  bool *called, struct err *err) MUST_CHECK;
int sequence_restart(struct task *task, struct session *s, const struct cat_object *obj,
                     int64_t next, struct err *err) MUST_CHECK;
int sequence_remove(struct task *task, struct session *s, const struct cat_object *obj,
                    struct err *err) MUST_CHECK;
void sequence_session_done(struct session *s);
void sequence_discard(struct session *s); /* DISCARD SEQUENCES */

/* ---- read, change and write one row in a transaction of its own ------------------------------ */

struct row_update {
    struct sql_node *node;
    storage_id storage;
    const struct datum *key;
    uint32_t n_key;
    uint32_t column_ids[2]; /* the columns behind the key, all of them */
    uint32_t n_columns;
    struct kv_txn *within; /* NULL: a transaction of its own, with these options */
    struct kv_txn_options options;
    bool looks;         /* changes nothing: the row is not locked */
    struct kv_txn *txn; /* between begin and end */
    bool found;
};
/* Locks the row and reads its columns. */
int row_update_begin(struct task *task, struct row_update *u, struct datum *values, bool *found,
                     struct err *err) MUST_CHECK;
/* Writes (values NULL: deletes) and commits. *again: somebody was first, begin anew. */
int row_update_end(struct task *task, struct row_update *u, const struct datum *values, bool *again,
                   struct err *err) MUST_CHECK;
/* Instead of row_update_end, when nothing is to be written. */
void row_update_cancel(struct task *task, struct row_update *u);

#endif
