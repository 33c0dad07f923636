/* logged_event.h: chooses the events of the server log that also belong in the journal. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_LOGGED_EVENT_H
#define CAIRN_SERVER_MONITOR_HISTORY_LOGGED_EVENT_H

#include "server/monitor/history/journal.h"

/* Returns false if the event is not kept. Otherwise sets its stream and appends the fields of its
 * entry to `out`. Values from users and the messages of errors are left out. */
bool logged_event_describe(enum log_level level, const char *event, const struct log_field *fields,
                           enum journal_stream *stream, struct buf *out);

#endif
