/* session_fields.h: describes sessions and their statements in journal entries. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_SESSION_FIELDS_H
#define CAIRN_SERVER_MONITOR_HISTORY_SESSION_FIELDS_H

#include "server/monitor/history/journal.h"
#include "server/session/activity.h"

/* Returns a statement without its constants and comments. */
const char *session_fields_redact(struct arena *arena, const char *text, size_t len);
/* Returns the session's current or last statement in that form, or "" if it may not be kept. */
const char *session_fields_query(struct arena *arena, const struct session_info *info);
/* Appends the group of fields that starts with `first`, which is a field for a process ID. */
void session_fields_put(struct buf *fields, enum journal_field first, struct arena *arena,
                        const struct session_info *info);
/* Searches the result of activity_list. For an unknown session, only the process ID is set. */
const struct session_info *session_fields_find(struct arena *arena,
                                               const struct session_info *infos, uint32_t count,
                                               uint32_t pid);

#endif
