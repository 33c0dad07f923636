/* event_fire.h: fires event triggers around a DDL statement.
 *
 * The triggers run inside the statement's savepoint, so a retry undoes their writes too. If the
 * statement takes several transactions, ddl_command_start fires in the first one, and the other
 * events fire in the one that completes the change. The node's own sessions fire nothing. */
#ifndef CAIRN_SERVER_STATEMENT_EVENT_FIRE_H
#define CAIRN_SERVER_STATEMENT_EVENT_FIRE_H

#include "server/query/portal/portal.h"
#include "server/session/ddl_event.h"

/* Runs ddl_run or ddl_go_on, with the triggers that are due. The session's view must be fresh. The
 * caller calls ddl_event_pop at the end of the statement. */
int event_fire_run_step(struct task *task, const struct utility_run *u,
                        struct command_result *result, struct err *err) MUST_CHECK;
/* Records the outcome of the commit between two steps. */
void event_fire_note_commit(struct session *s, const struct command_result *result,
                            bool has_committed);

#endif
