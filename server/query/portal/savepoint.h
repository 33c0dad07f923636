/* savepoint.h: the only way to undo a part of a transaction (transactions.md, H1).
 *
 * ROLLBACK TO, exception blocks, dry runs of DDL and hidden retries all use it. New transactional
 * state must be restored here, unless it is tagged with the sequence numbers of storage.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_SAVEPOINT_H
#define CAIRN_SERVER_QUERY_PORTAL_SAVEPOINT_H

#include "server/session/session.h"

/* What a rollback does with the locks that were taken since its savepoint. */
enum savepoint_locks {
    SAVEPOINT_RELEASE_LOCKS,
    SAVEPOINT_KEEP_LOCKS, /* The next attempt then need not queue for them again. */
    SAVEPOINT_YIELD_LOCKS /* It releases them, and waits for the table lock that was met (S11). */
};

/* Records the state of the transaction. All later work must have sequence numbers from `seq` on. */
void savepoint_init(struct session_savepoint *sp, struct session *s, uint32_t seq);
void savepoint_done(struct session_savepoint *sp);
/* Undoes what the transaction has done since `sp`, which remains valid. The caller must first close
 * the newer portals. Fails if storage cannot roll back, or if the wait for a table lock fails. */
int savepoint_roll_back(struct task *task, struct session *s, const struct session_savepoint *sp,
                        enum savepoint_locks locks, struct err *err) MUST_CHECK;

#endif
