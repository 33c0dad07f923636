/* migrate_sql.c: runs statements with libpq, and translates their errors. */
#include "client/migrate/migrate_sql.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/quote.h"
#include "client/migrate/migrate_int.h"

const char migrate_sql_source_options[] =
    "-c statement_timeout=0 -c lock_timeout=0 -c idle_session_timeout=0"
    " -c idle_in_transaction_session_timeout=0 -c exit_on_error=off -c local_preload_libraries="
    " -c quote_all_identifiers=off -c standard_conforming_strings=on";

/* The database's owner can set a default role for a superuser's session. The owner can also replace
 * a table with a view, whose functions would run with the import's rights. */
static const char source_settings[] =
    "SELECT set_config('role', 'none', false) FROM pg_roles WHERE rolname = session_user AND "
    "rolsuper;"
    "SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings"
    " WHERE name = 'restrict_nonsystem_relation_kind';";

static const char common_settings[] =
    "SET search_path = ''; SET DateStyle = 'ISO, MDY'; SET IntervalStyle = postgres;"
    "SET TimeZone = 'UTC'; SET extra_float_digits = 3; SET bytea_output = hex;"
    "SET lc_monetary = 'C'; SET xmloption = content; SET standard_conforming_strings = on;"
    "SET statement_timeout = 0; SET lock_timeout = 0; SET idle_session_timeout = 0;"
    "SET idle_in_transaction_session_timeout = 0; SET row_security = off;"
    "SET default_transaction_read_only = off; SET client_min_messages = error;"
    "SET default_transaction_isolation = 'read committed';";

static const char *const own_settings[] = {
    /* Keepalives release the import's lock if this machine is lost. As a replica, the session fires
     * no event triggers, whose writes would look like those of a client after the switch. The short
     * deadlock_timeout makes autovacuum yield to a cutover. */
    [MIGRATE_SOURCE] = "SET synchronous_commit = local; SET max_parallel_workers_per_gather = 0;"
                       "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5;"
                       "SELECT set_config('session_replication_role', 'replica', false),"
                       " set_config('deadlock_timeout', '20ms', false)"
                       " WHERE current_setting('is_superuser')::boolean;",
    /* The timeout limits how long a suspended import delays a shutdown of the source. It must
     * leave time for several heartbeats. */
    [MIGRATE_REPLICATION] =
        "SELECT set_config(name, greatest(5000, least(nullif(setting::int, 0),"
        " 60000))::text, false) FROM pg_settings WHERE name = 'wal_sender_timeout';",
    /* A batch must be durable before its position is confirmed. */
    [MIGRATE_TARGET] = "SET session_replication_role = replica; SET check_function_bodies = off;"
                       "SET synchronous_commit = on;",
};

/* Appends the user's own options, which an "options" keyword would otherwise replace. */
static void put_given_options(struct buf *out, const char *conninfo)
{
    const char *given = getenv("PGOPTIONS");
    PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
    for (const PQconninfoOption *o = options; o && o->keyword; o++)
        if (o->val && strcmp(o->keyword, "options") == 0)
            given = o->val;
    buf_put_text(out, given ? given : "");
    PQconninfoFree(options);
}

int migrate_sql_open(struct migrate_sql *s, const struct migrate *m, enum migrate_sql_kind kind,
                     struct err *err)
{
    const char *conninfo = kind == MIGRATE_TARGET ? m->target_conninfo : m->source_conninfo;
    bool is_cairn = (kind == MIGRATE_TARGET) != m->is_reverse;
    struct buf options = {0};
    if (!is_cairn) {
        put_given_options(&options, conninfo);
        buf_printf(&options, " %s", migrate_sql_source_options);
    }
    const char *keys[] = {"connect_timeout", "keepalives_idle", "dbname",  "application_name",
                          "client_encoding", "replication",     "options", NULL};
    const char *values[] = {"10",
                            "10",
                            conninfo,
                            "cairnctl import",
                            "UTF8",
                            kind == MIGRATE_REPLICATION ? "database" : NULL,
                            buf_text(&options),
                            NULL};
    s->server = is_cairn ? "Cairn" : "PostgreSQL";
    s->conn = PQconnectdbParams(keys, values, true);
    buf_done(&options);
    if (PQstatus(s->conn) != CONNECTION_OK)
        return migrate_sql_accept(s, NULL, err);
    int version = PQserverVersion(s->conn);
    if (version < 140000) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "the source must be PostgreSQL 14 or later");
        return err_hint(err, "Move an older database with pg_dump.");
    }
    const char *server_settings = is_cairn ? "" : source_settings;
    if (is_cairn && m->postgresql_version >= 160000)
        server_settings = "SET cairn.postgresql_version = 18;";
    if (!migrate_sql_run(s, err, "%s%s%s%s",
                         version >= 170000 ? "SET transaction_timeout = 0;" : "", common_settings,
                         server_settings, own_settings[is_cairn ? MIGRATE_TARGET : kind]))
        return 0;
    if (kind == MIGRATE_TARGET && err->code == ERR_INSUFFICIENT_PRIVILEGE)
        err_hint(err, "%s",
                 is_cairn ? "Log in to Cairn as a superuser."
                          : "The way back needs GRANT SET ON PARAMETER session_replication_role, "
                            "or the service's administrator role.");
    return err->code;
}

void migrate_sql_close(struct migrate_sql *s)
{
    PQclear(s->result);
    PQfinish(s->conn);
    *s = (struct migrate_sql){0};
}

void migrate_sql_put_option(struct buf *out, const char *keyword, const char *value)
{
    buf_printf(out, "%s=", keyword);
    quote_put(out, value, strlen(value), '\'', '\\');
    buf_put_u8(out, ' ');
}

const char *migrate_sql_quote(const char *text, char mark, struct arena *arena)
{
    char *quoted = arena_zalloc(arena, 2 * strlen(text) + 3);
    char *out = quoted;
    *out++ = mark;
    for (; *text; text++) {
        if (*text == mark)
            *out++ = mark;
        *out++ = *text;
    }
    *out = mark;
    return quoted;
}

bool migrate_sql_is_transient(int code)
{
    const char *state = err_sqlstate(code);
    return strstr("08 40 53 57 58", (char[]){state[0], state[1], 0}) != NULL;
}

const char *migrate_sql_conninfo(PGconn *conn, bool has_password, struct arena *arena)
{
    struct buf text = {0};
    PQconninfoOption *options = PQconninfo(conn);
    for (const PQconninfoOption *o = options; o && o->keyword; o++) {
        if (!o->val || !*o->val || (!has_password && strstr(o->keyword, "password")))
            continue;
        migrate_sql_put_option(&text, o->keyword, o->val);
    }
    const char *conninfo = arena_strdup(arena, buf_text(&text));
    PQconninfoFree(options);
    buf_done(&text);
    return conninfo;
}

int migrate_sql_accept(struct migrate_sql *s, PGresult *take_result, struct err *err)
{
    PQclear(s->result);
    s->result = take_result;
    ExecStatusType status = PQresultStatus(s->result);
    if (status != PGRES_FATAL_ERROR && status != PGRES_BAD_RESPONSE)
        return 0;
    const char *state = PQresultErrorField(s->result, PG_DIAG_SQLSTATE);
    if (!state) {
        const char *message = PQerrorMessage(s->conn);
        return err_set(err, ERR_CONNECTION_FAILURE, "%s: %.*s", s->server,
                       (int)strcspn(message, "\n"), message);
    }
    const char *detail = PQresultErrorField(s->result, PG_DIAG_MESSAGE_DETAIL);
    const char *context = PQresultErrorField(s->result, PG_DIAG_CONTEXT);
    err_set(err, err_code_of_sqlstate(state), "%s: %s", s->server,
            PQresultErrorField(s->result, PG_DIAG_MESSAGE_PRIMARY));
    return detail || context ? err_detail(err, "%s", detail ? detail : context) : err->code;
}

/* statement_timeout would not help against a server that has stopped answering. */
static int run_with_deadline(struct migrate_sql *s, const char *text, struct err *err)
{
    if (PQsetnonblocking(s->conn, true) || !PQsendQuery(s->conn, text))
        return migrate_sql_accept(s, NULL, err);
    /* Reading on after an error leaves the connection ready for a rollback. */
    for (int rc = 0;;) {
        while (PQisBusy(s->conn)) {
            struct pollfd socket = {.fd = PQsocket(s->conn),
                                    .events = PQflush(s->conn) ? POLLIN | POLLOUT : POLLIN};
            int64_t left_ms = s->deadline_ms - migrate_clock_ms();
            if (left_ms <= 0 || poll(&socket, 1, (int)left_ms) == 0)
                return err_set(err, ERR_QUERY_CANCELED, "%s did not answer in time", s->server);
            if (!PQconsumeInput(s->conn))
                return migrate_sql_accept(s, NULL, err);
        }
        PGresult *result = PQgetResult(s->conn);
        if (!result)
            return rc;
        rc = migrate_sql_accept(s, result, err);
        if (rc && migrate_sql_is_transient(rc))
            return rc;
    }
}

int migrate_sql_run(struct migrate_sql *s, struct err *err, const char *fmt, ...)
{
    char *text;
    va_list args;
    va_start(args, fmt);
    int len = vasprintf(&text, fmt, args);
    va_end(args);
    if (len < 0)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    int rc = s->deadline_ms ? run_with_deadline(s, text, err)
                            : migrate_sql_accept(s, PQexec(s->conn, text), err);
    free(text);
    return rc;
}

const char *migrate_sql_text(const struct migrate_sql *s, int row, int column)
{
    return row < PQntuples(s->result) ? PQgetvalue(s->result, row, column) : "";
}

int64_t migrate_sql_number(const struct migrate_sql *s, int row, int column)
{
    return strtoll(migrate_sql_text(s, row, column), NULL, 10);
}

bool migrate_sql_is_true(const struct migrate_sql *s, int row, int column)
{
    return *migrate_sql_text(s, row, column) == 't';
}
