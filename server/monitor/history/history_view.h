/* history_view.h: the system views that show the history of all nodes and the insights. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_HISTORY_VIEW_H
#define CAIRN_SERVER_MONITOR_HISTORY_HISTORY_VIEW_H

#include "planner/catalog/system_table.h"
#include "server/session/session.h"

bool history_view_exists(uint32_t oid);
/* Adds the rows of one of these views, and warns the client of each node that did not answer. Fails
 * with insufficient_privilege (42501) unless the role has the privileges of pg_read_all_stats. */
MUST_CHECK int history_view_add_rows(struct task *task, struct session *s, uint32_t oid,
                                     struct system_rows *rows, struct err *err);

#endif
