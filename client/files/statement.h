/* statement.h: runs SQL statements and turns their failures into errors. */
#ifndef CAIRN_CLIENT_FILES_STATEMENT_H
#define CAIRN_CLIENT_FILES_STATEMENT_H

#include <libpq-fe.h>

#include "base/buf.h"

/* Clears the result, unless it is a success and `out` is not NULL. */
MUST_CHECK int statement_check(PGconn *conn, PGresult *take_result, PGresult **out,
                               struct err *err);
/* Runs exactly one statement. `parameter` and `out` may be NULL. */
MUST_CHECK int statement_run(PGconn *conn, const char *sql, const char *parameter, PGresult **out,
                             struct err *err);
/* Reads the outcome of a COPY whose data has ended. */
MUST_CHECK int statement_finish(PGconn *conn, struct err *err);
/* Begins a transaction in which values have their standard text form. */
MUST_CHECK int statement_begin(PGconn *conn, struct err *err);
void statement_put_name(struct buf *sql, const char *name);

#endif
