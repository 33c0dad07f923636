/* statement.c: a thin layer over libpq. */
#include "client/files/statement.h"

#include "base/err_text.h"
#include "base/quote.h"

static const char *field_of(const PGresult *result, int code, const char *otherwise)
{
    const char *text = PQresultErrorField(result, code);
    return text ? text : otherwise;
}

int statement_check(PGconn *conn, PGresult *take_result, PGresult **out, struct err *err)
{
    PGresult *r = take_result;
    int code = 0;
    if (PQresultStatus(r) == PGRES_FATAL_ERROR || PQresultStatus(r) == PGRES_BAD_RESPONSE) {
        code = err_set(err, err_code_of_sqlstate(field_of(r, PG_DIAG_SQLSTATE, "08006")), "%s",
                       field_of(r, PG_DIAG_MESSAGE_PRIMARY, PQerrorMessage(conn)));
        err_detail(err, "%s", field_of(r, PG_DIAG_MESSAGE_DETAIL, ""));
        err_hint(err, "%s", field_of(r, PG_DIAG_MESSAGE_HINT, ""));
        err_text_set(err, ERR_FIELD_CONTEXT, field_of(r, PG_DIAG_CONTEXT, ""));
    }
    if (!code && out)
        *out = r;
    else
        PQclear(r);
    return code;
}

int statement_run(PGconn *conn, const char *sql, const char *parameter, PGresult **out,
                  struct err *err)
{
    return statement_check(
        conn, PQexecParams(conn, sql, parameter != NULL, NULL, &parameter, NULL, NULL, 0), out,
        err);
}

int statement_finish(PGconn *conn, struct err *err)
{
    int code = statement_check(conn, PQgetResult(conn), NULL, err);
    PQclear(PQgetResult(conn));
    return code;
}

int statement_begin(PGconn *conn, struct err *err)
{
    return statement_check(
        conn,
        PQexec(conn, "SET client_encoding = UTF8; SET DateStyle = ISO; SET bytea_output = hex; SET "
                     "extra_float_digits = 1; SET idle_in_transaction_session_timeout = 0; BEGIN"),
        NULL, err);
}

void statement_put_name(struct buf *sql, const char *name)
{
    quote_put(sql, name, strlen(name), '"', '"');
}
