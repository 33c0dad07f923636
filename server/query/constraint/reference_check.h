/* reference_check.h: checks the references of deferrable foreign keys when they are due
 * (transactions.md, U7).
 *
 * Each constraint has a cached plan for its check, so the statement that writes a reference neither
 * reads nor locks the referenced table.
 */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_REFERENCE_CHECK_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_REFERENCE_CHECK_H

#include "executor/write/foreign_due.h"
#include "server/session/session.h"

/* Confirms those of at most BATCH_ROWS references whose rows can be locked without a wait. It
 * reports no violation. */
MUST_CHECK int reference_check_try(struct task *task, struct session *s,
                                   struct reference *references, uint32_t count, struct err *err);
/* Checks at most BATCH_ROWS references, and waits for their rows in the given order. Overwrites the
 * array. Fails with foreign_key_violation (23503) for the first one that is violated. */
MUST_CHECK int reference_check_all(struct task *task, struct session *s,
                                   struct reference *references, uint32_t count, struct err *err);
/* Acts as reference_check_all, but leaves out the references that no row has any more, where a
 * search is cheap. `ends_transaction` says that the commit follows at once. */
MUST_CHECK int reference_check_deferred(struct task *task, struct session *s,
                                        struct reference *references, uint32_t count,
                                        bool ends_transaction, struct err *err);

#endif
