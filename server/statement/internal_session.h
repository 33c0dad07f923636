/* internal_session.h: runs SQL statements on the node's own behalf, in a session that has no client
 * connection. It is an administrative session (base/config/tool_session.h). */
#ifndef CAIRN_SERVER_STATEMENT_INTERNAL_SESSION_H
#define CAIRN_SERVER_STATEMENT_INTERNAL_SESSION_H

#include "server/session/session.h"

/* Runs SQL that returns no rows in a new session, as the bootstrap superuser, with a statement
 * timeout of ten seconds. The statement's error is stored in *failure, whose code is 0 on success.
 * The function itself fails only if the calling task is canceled. */
int internal_session_run(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                         struct err *failure, struct err *err) MUST_CHECK;
/* Runs SQL in a new session as internal_session_run does, but with `timeout` as its
 * statement_timeout. */
int internal_session_run_with_timeout(struct task *task, struct sql_node *node, uint32_t db_oid,
                                      const char *sql, const char *timeout, struct err *failure,
                                      struct err *err) MUST_CHECK;
/* Runs SQL in a new session as internal_session_run does, but with a lock_timeout in place of the
 * statement timeout. */
int internal_session_run_with_lock_timeout(struct task *task, struct sql_node *node,
                                           uint32_t db_oid, const char *sql,
                                           const char *lock_timeout, struct err *failure,
                                           struct err *err) MUST_CHECK;
typedef int internal_session_fn(struct task *task, struct session *s, void *arg, struct err *err);
/* Acts as internal_session_run for a function, without a timeout and in the caller's scheduling
 * class. */
int internal_session_call(struct task *task, struct sql_node *node, uint32_t db_oid,
                          internal_session_fn *fn, void *arg, struct err *failure,
                          struct err *err) MUST_CHECK;
/* Answers a question to the index advisor in a new session, which runs no code of users. It fails
 * only if the calling task is canceled. */
int internal_session_advise(struct task *task, struct sql_node *node,
                            struct index_question *question, struct err *err) MUST_CHECK;

#endif
