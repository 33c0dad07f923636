/* schema_event.h: records the committed changes of the catalog in the journal.
 *
 * There is one event for each object, so an object that CASCADE has dropped can be found too. Its
 * time is the commit timestamp, which is also what a restore to a point in time goes by.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_SCHEMA_EVENT_H
#define CAIRN_SERVER_MONITOR_HISTORY_SCHEMA_EVENT_H

#include "server/session/session.h"

/* Remembers a successful DDL statement and the first objects that it changed, until the commit. */
void schema_event_note(struct session *s, const char *text, size_t len, const uint32_t *oids,
                       uint32_t count);
/* Records the transaction's changes. The session's view must still be that of the transaction. */
void schema_event_commit(struct task *task, struct session *s, hlc_time commit_ts);

#endif
