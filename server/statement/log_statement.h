/* log_statement.h: selects the statements that the setting log_statement asks for.
 *
 * The classes are PostgreSQL's. A query string is logged once, on the client's node, if any of its
 * statements qualifies. Text that does not parse and statements inside routines are not logged.
 */
#ifndef CAIRN_SERVER_STATEMENT_LOG_STATEMENT_H
#define CAIRN_SERVER_STATEMENT_LOG_STATEMENT_H

#include "server/query/portal/portal.h"

/* Handles `mod` and `all` for a simple query. It parses the text, because a statement that has a
 * cached plan or runs on another node would not be parsed here otherwise. */
void log_statement_text(struct task *task, struct session *s, const char *text, size_t len);
/* Handles `ddl` for a simple query. That needs no additional parsing. */
void log_statement_parsed(struct task *task, struct session *s, const struct parse_result *parsed);
/* Handles all classes for the extended protocol. */
void log_statement_prepared(struct task *task, struct session *s, struct prepared *prepared);

#endif
