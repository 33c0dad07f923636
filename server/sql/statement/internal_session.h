/* internal_session.h: statements that the node runs for itself, as a client would send them. */
#ifndef CAIRN_SERVER_SQL_STATEMENT_INTERNAL_SESSION_H
#define CAIRN_SERVER_SQL_STATEMENT_INTERNAL_SESSION_H

#include "server/sql/session/session.h"

/* Runs SQL that gives no rows in a session of its own, as the first role, for ten seconds at most.
 * *failure: its error; code 0: none. The result is the caller's own cancellation. */
int own_session_run(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                    struct err *failure, struct err *err) MUST_CHECK;
/* The same with this statement_timeout. */
int own_session_run_for(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                        const char *timeout, struct err *failure, struct err *err) MUST_CHECK;

#endif
