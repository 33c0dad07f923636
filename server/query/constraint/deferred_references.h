/* deferred_references.h: the references that a transaction has written under deferred foreign keys.
 *
 * The references are kept in the order of their rows, in one log that spills to a file. A record is
 *
 *     sequence number (4)  number of its event (varint)  values
 *
 * and is skipped if its sequence number is rolled back. A deferred event (deferred_events.h) stands
 * for the records of one constraint in a range of the log. Events that fire together read their
 * ranges in one pass, so the constraints of a row share a lock request.
 */
#ifndef CAIRN_SERVER_QUERY_CONSTRAINT_DEFERRED_REFERENCES_H
#define CAIRN_SERVER_QUERY_CONSTRAINT_DEFERRED_REFERENCES_H

#include "server/session/session.h"

struct reference;

/* Queues a copy of a reference. Fails if there is no memory or temporary space for it. */
MUST_CHECK int deferred_references_add(struct task *task, struct session *s,
                                       const struct reference *reference, struct err *err);
/* Checks the pending references of a constraint now. They stay in the queue. */
MUST_CHECK int deferred_references_check(struct task *task, struct session *s,
                                         uint32_t constraint_oid, struct err *err);
/* Frees the log at the end of a transaction. */
void deferred_references_end(struct task *task, struct session *s);

#endif
