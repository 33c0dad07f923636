/* startup_options.h: the startup parameter "options", which clients fill from PGOPTIONS.
 *
 * Its value is a command line of PostgreSQL's backend. White space separates the words, and a
 * backslash makes the next character an ordinary one.
 */
#ifndef CAIRN_SERVER_PGWIRE_STARTUP_OPTIONS_H
#define CAIRN_SERVER_PGWIRE_STARTUP_OPTIONS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* Appends a name and a value to `settings`, an array of `const char *`, for each setting in `text`.
 * Appends the switches that PostgreSQL accepts and that have no effect here to `unused`, as text.
 * Fails with syntax_error (42601) for anything else. */
MUST_CHECK int startup_options_read(const char *text, struct arena *arena, struct buf *settings,
                                    struct buf *unused, struct err *err);

#endif
