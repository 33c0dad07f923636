/* cairnsql_names.c: loads the names in the catalog. */
#include "client/cairnsql/cairnsql_names.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client/cairnsql/cairnsql_token.h"

#define EQUALS " OPERATOR(pg_catalog.=) "
#define DIFFERS " OPERATOR(pg_catalog.<>) "
#define AS_TEXT "::pg_catalog.text"

/* The user's objects come first. Columns are in the order of their table. The shell sends this
 * query unasked and to any server, even PostgreSQL, so every name in it is qualified. */
static const char query[] = CAIRNSQL_NO_TIMEOUTS
    "WITH r AS (SELECT oid, relnamespace AS ns, relname" AS_TEXT " AS rel, relkind,"
    "  pg_catalog.pg_table_is_visible(oid) AS visible FROM pg_catalog.pg_class"
    "  WHERE relkind" DIFFERS "ALL ('{c,t}')), "
    "names (kind, ns, rel, name, detail, other, visible, place) AS ("
    "SELECT CASE WHEN relkind" EQUALS "'v' THEN 'view' WHEN relkind" EQUALS "'m' THEN 'matview'"
    "  WHEN relkind" EQUALS "'S' THEN 'sequence' WHEN relkind" EQUALS "ANY ('{i,I}') THEN 'index'"
    "  ELSE 'table' END, ns, '', rel, '', '', visible, 0 FROM r "
    "UNION ALL SELECT 'column', ns, rel, attname" AS_TEXT ","
    "  pg_catalog.format_type(atttypid, atttypmod), '', visible, attnum"
    "  FROM r JOIN pg_catalog.pg_attribute ON attrelid" EQUALS "r.oid"
    "  WHERE attnum OPERATOR(pg_catalog.>) 0 AND NOT attisdropped"
    "  AND relkind" DIFFERS "ALL ('{i,I}') "
    "UNION ALL SELECT 'reference', r.ns, r.rel, a.attname" AS_TEXT ","
    "  pg_catalog.quote_ident(b.attname), f.rel, r.visible, 0 FROM pg_catalog.pg_constraint"
    "  JOIN r ON r.oid" EQUALS "conrelid JOIN r f ON f.oid" EQUALS "confrelid"
    "  JOIN pg_catalog.pg_attribute a"
    "  ON a.attrelid" EQUALS "conrelid AND a.attnum" EQUALS "conkey[1]"
    "  JOIN pg_catalog.pg_attribute b"
    "  ON b.attrelid" EQUALS "confrelid AND b.attnum" EQUALS "confkey[1]"
    "  WHERE contype" EQUALS "'f' AND conkey[2] IS NULL "
    "UNION ALL SELECT DISTINCT 'function', pronamespace, '', proname" AS_TEXT ", '', '',"
    "  NULL::pg_catalog.bool, 0 FROM pg_catalog.pg_proc "
    "UNION ALL SELECT 'type', typnamespace, '', typname" AS_TEXT ", '', '', NULL, 0"
    "  FROM pg_catalog.pg_type WHERE typcategory" DIFFERS "ALL ('{A,P}')"
    "  AND NOT EXISTS (SELECT FROM r WHERE r.oid" EQUALS "typrelid) "
    "UNION ALL SELECT 'schema', oid, '', nspname" AS_TEXT ", '', '', true, 0"
    "  FROM pg_catalog.pg_namespace "
    "UNION ALL SELECT 'role', NULL, '', rolname" AS_TEXT ", '', '', true, 0"
    "  FROM pg_catalog.pg_roles "
    "UNION ALL SELECT 'database', NULL, '', datname" AS_TEXT ", '', '', true, 0"
    "  FROM pg_catalog.pg_database "
    "UNION ALL SELECT 'setting', NULL, '', name, '', '', true, 0 FROM pg_catalog.pg_settings "
    "UNION ALL SELECT 'extension', NULL, '', name" AS_TEXT ", '', '', true, 0"
    "  FROM pg_catalog.pg_available_extensions) "
    "SELECT kind, pg_catalog.quote_ident(nspname), pg_catalog.quote_ident(rel),"
    "  CASE WHEN kind" EQUALS "'setting'"
    "  OR nspname" EQUALS "'pg_catalog' AND kind" EQUALS "ANY ('{function,type}')"
    "  THEN name ELSE pg_catalog.quote_ident(name) END, detail, pg_catalog.quote_ident(other),"
    "  coalesce(visible, nspname" EQUALS "ANY (pg_catalog.current_schemas(true))) "
    "FROM names LEFT JOIN pg_catalog.pg_namespace n ON n.oid" EQUALS "ns "
    "ORDER BY nspname" EQUALS "ANY ('{pg_catalog,information_schema}'), place, names.name";

static void note_problem(struct cairnsql_names *names, const char *message)
{
    snprintf(names->problem, sizeof names->problem, "could not read the catalog: %.*s",
             (int)strcspn(message, "\n"), message);
}

void cairnsql_names_request(struct cairnsql_names *names, PGconn *conn, int age_max_s)
{
    if (names->is_loading || PQtransactionStatus(conn) != PQTRANS_IDLE ||
        (names->requested_at && time(NULL) - names->requested_at <= age_max_s))
        return;
    names->requested_at = time(NULL);
    names->retries_left = CAIRNSQL_CANCEL_RETRIES;
    names->is_loading = PQsendQuery(conn, query);
    if (!names->is_loading)
        note_problem(names, PQerrorMessage(conn));
}

static void store_result(struct cairnsql_names *names, PGresult *take_result)
{
    PGresult *r = take_result;
    if (PQresultStatus(r) != PGRES_TUPLES_OK) {
        note_problem(names, PQresultErrorMessage(r));
        PQclear(r);
        return;
    }
    PQclear(names->result);
    names->result = r;
    names->problem[0] = 0;
    names->count = PQntuples(r);
    names->items = mem_resize(names->items, (names->count + 1) * sizeof *names->items);
    for (int i = 0; i < names->count; i++)
        names->items[i] = (struct cairnsql_name){PQgetvalue(r, i, 0),        PQgetvalue(r, i, 1),
                                                 PQgetvalue(r, i, 2),        PQgetvalue(r, i, 3),
                                                 PQgetvalue(r, i, 4),        PQgetvalue(r, i, 5),
                                                 *PQgetvalue(r, i, 6) == 't'};
}

void cairnsql_names_receive(struct cairnsql_names *names, PGconn *conn, int timeout_ms)
{
    while (names->is_loading) {
        while (timeout_ms >= 0 && PQconsumeInput(conn) && PQisBusy(conn))
            if (poll(&(struct pollfd){PQsocket(conn), POLLIN}, 1, timeout_ms) <= 0)
                return;
        PGresult *result = PQgetResult(conn);
        names->is_loading = result || (names->was_canceled && names->retries_left-- > 0 &&
                                       PQsendQuery(conn, query));
        names->was_canceled = cairnsql_is_canceled(result);
        /* The results of CAIRNSQL_NO_TIMEOUTS have at most one column. */
        if (result && (PQnfields(result) > 1 || PQresultStatus(result) == PGRES_FATAL_ERROR))
            store_result(names, result);
        else
            PQclear(result);
    }
}

void cairnsql_names_see_tag(struct cairnsql_names *names, const char *tag)
{
    /* SELECT is the tag of CREATE TABLE AS. */
    struct cairnsql_token word = cairnsql_token_next(&tag);
    if (cairnsql_token_is(&word, "CREATE ALTER DROP SELECT SET RESET DISCARD DO CALL"))
        names->requested_at = 0;
}

void cairnsql_names_done(struct cairnsql_names *names)
{
    PQclear(names->result);
    free(names->items);
    *names = (struct cairnsql_names){0};
}
