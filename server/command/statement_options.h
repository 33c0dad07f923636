/* statement_options.h: finds the options of a utility statement that its command does not read.
 *
 * These are options that tune PostgreSQL's heap, vacuum and planner. Each is checked as PostgreSQL
 * checks it, and is then named in the statement's warning (session/option.h). Options that do take
 * effect are checked by the code that applies them.
 */
#ifndef CAIRN_SERVER_COMMAND_STATEMENT_OPTIONS_H
#define CAIRN_SERVER_COMMAND_STATEMENT_OPTIONS_H

#include "server/session/option.h"

/* Fails if an option is unknown or has an invalid value. Adds the others to `unused`. */
MUST_CHECK int statement_options_check(struct session *s, const struct ast_node *statement,
                                       struct unused_options *unused, struct err *err);

#endif
