/* cairnsql_names.h: a cache of the names in the catalog, for completion.
 *
 * The cache is read through the session's own connection, which has the right role, search path and
 * temporary tables. It is never read in a transaction block, where a query would take the snapshot
 * and an error would abort the user's work. The query is asynchronous, so typing does not wait.
 */
#ifndef CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_NAMES_H
#define CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_NAMES_H

#include <libpq-fe.h>
#include <string.h>
#include <time.h>

/* These statements turn the user's time limits off until the transaction ends. Not every server has
 * transaction_timeout. */
#define CAIRNSQL_NO_TIMEOUTS                                                                       \
    "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0;"                                 \
    "SET LOCAL idle_in_transaction_session_timeout = 0;"                                           \
    "SELECT pg_catalog.set_config('transaction_timeout', '0', true)"                               \
    " WHERE pg_catalog.current_setting('transaction_timeout', true) IS NOT NULL;"

/* A very short limit can cancel even the statement that turns it off, which is then sent again. */
enum { CAIRNSQL_CANCEL_RETRIES = 3 };

static inline bool cairnsql_is_canceled(const PGresult *result)
{
    const char *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    return sqlstate && strcmp(sqlstate, "57014") == 0;
}

/* All identifiers are quoted where SQL needs it. */
struct cairnsql_name {
    /* One of: table view matview index sequence column function type schema role database setting
     * extension reference. A reference is a foreign key of one column. */
    const char *kind;
    const char *schema, *table, *name;
    const char *detail; /* A column's type, or the column that is referenced. */
    const char *referenced_table;
    bool is_visible; /* The name needs no schema. */
};

struct cairnsql_names {
    PGresult *result; /* It holds the strings. */
    struct cairnsql_name *items;
    int count;
    time_t requested_at; /* 0 if the cache is known to be out of date. */
    int retries_left;
    bool was_canceled;
    bool is_loading;
    char problem[200]; /* Why the last load failed, or empty. */
};

/* Starts a load if the cache is out of date or older than `age_max_s`, and the session is idle. */
void cairnsql_names_request(struct cairnsql_names *names, PGconn *conn, int age_max_s);
/* Waits for a running load. With the timeout -1, the connection is free afterwards. */
void cairnsql_names_receive(struct cairnsql_names *names, PGconn *conn, int timeout_ms);
/* Marks the cache as out of date if a command with this tag can change the names. */
void cairnsql_names_see_tag(struct cairnsql_names *names, const char *tag);
/* Frees the cache and leaves it empty. */
void cairnsql_names_done(struct cairnsql_names *names);

#endif
