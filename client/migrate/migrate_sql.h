/* migrate_sql.h: connections to the source and the target, whose sessions print values alike. */
#ifndef CAIRN_CLIENT_MIGRATE_MIGRATE_SQL_H
#define CAIRN_CLIENT_MIGRATE_MIGRATE_SQL_H

#include <libpq-fe.h>

#include "base/arena.h"
#include "base/buf.h"

struct migrate;

struct migrate_sql {
    PGconn *conn;
    const char *server; /* "PostgreSQL" or "Cairn", for messages. */
    PGresult *result;   /* The last statement's result. */
    /* Unless this is 0, statements fail with 57014 at this time, and the connection is unusable. */
    int64_t deadline_ms;
};

enum migrate_sql_kind { MIGRATE_SOURCE, MIGRATE_REPLICATION, MIGRATE_TARGET };

/* The connection options that override the source database's settings from the login onward. */
extern const char migrate_sql_source_options[];

/* The caller closes *s even after a failure. */
int migrate_sql_open(struct migrate_sql *s, const struct migrate *m, enum migrate_sql_kind kind,
                     struct err *err) MUST_CHECK;
void migrate_sql_close(struct migrate_sql *s);
/* Returns a connection string that leads to the same server as `conn`. */
const char *migrate_sql_conninfo(PGconn *conn, bool has_password, struct arena *arena);
/* Appends a keyword and its value to a connection string. */
void migrate_sql_put_option(struct buf *out, const char *keyword, const char *value);
/* Returns a literal or an identifier, depending on the quotation mark. */
const char *migrate_sql_quote(const char *text, char mark, struct arena *arena);
/* Returns true for errors of the connection, the transaction, resources or the system. */
bool migrate_sql_is_transient(int code);
/* Runs one or more statements. The caller must have quoted the arguments. */
int migrate_sql_run(struct migrate_sql *s, struct err *err, const char *fmt, ...)
    PRINTF_LIKE(3, 4) MUST_CHECK;
/* Stores a result and returns its error. For NULL, returns the connection's error. */
int migrate_sql_accept(struct migrate_sql *s, PGresult *take_result, struct err *err) MUST_CHECK;
/* These return a field of the last result, or "", 0 and false if it is null or missing. */
const char *migrate_sql_text(const struct migrate_sql *s, int row, int column);
int64_t migrate_sql_number(const struct migrate_sql *s, int row, int column);
bool migrate_sql_is_true(const struct migrate_sql *s, int row, int column);

#endif
