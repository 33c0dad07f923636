/* statement_log.h: writes statements to the server log.
 *
 * Unless log_user_data is on, constants appear as placeholders and comments are removed. Passwords
 * and the values of bound parameters are never written.
 */
#ifndef CAIRN_SERVER_SESSION_STATEMENT_LOG_H
#define CAIRN_SERVER_SESSION_STATEMENT_LOG_H

#include "server/session/session.h"

/* Logs an error that a client receives, subject to log_min_error_statement, and audits it if it is
 * a refusal. `s` is NULL if the client has no session yet. A fatal error ends the connection. */
void statement_log_error(struct sql_node *node, struct session *s, const char *client,
                         const struct err *error, bool is_fatal);
/* Logs the statement that a task was running when the node crashed, if it has one. */
void statement_log_crash(struct task *task);
/* Returns true if log_min_messages and log_level let a message of this severity into the log. */
bool statement_log_wants_notice(const struct session *s, const char *severity);
/* Logs a message that is not an error. */
void statement_log_notice(const struct session *s, const char *severity, const struct err *notice);
/* Logs that the session's current statement starts. */
void statement_log_start(const struct session *s);
/* Logs the session's current statement as slow. */
void statement_log_slow(const struct session *s, uint64_t duration_us);
/* Logs the plan of `text`, which may be a statement inside a routine. */
void statement_log_plan(const struct session *s, const char *text, size_t len, uint64_t duration_us,
                        const char *plan);

struct logged_lock {
    const char *lock;    /* For example, "AccessShareLock on relation 16384 of database 5". */
    const char *table;   /* The table's name, or "". */
    const char *holders; /* A list of process IDs, or NULL once the lock has been acquired. */
    uint64_t waited_us;
};
/* Logs that the session's current statement still waits for a lock, or has acquired it. */
void statement_log_lock(const struct session *s, const struct logged_lock *wait);

#endif
