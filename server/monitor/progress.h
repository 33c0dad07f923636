/* progress.h: reports what a long utility command is doing (session/session_monitor.h). */
#ifndef CAIRN_SERVER_MONITOR_PROGRESS_H
#define CAIRN_SERVER_MONITOR_PROGRESS_H

#include "server/session/session.h"

/* Starts the report if `statement` is a command that has one. The caller restores the earlier
 * report when the command has ended. */
void progress_begin(struct session *s, const struct ast_node *statement);
/* Starts a pass over a table, unless it is the current one. `source` is the storage whose rows the
 * pass counts, or NULL if it counts none. */
void progress_set_phase(struct session *s, enum progress_phase phase, uint32_t table_oid,
                        uint32_t index_oid, const struct kv_schema *source);

#endif
