/* host_query.h: built-in functions that run a query which they get as text.
 *
 * The query runs with the caller's privileges, and with the snapshot that a statement in a volatile
 * function would have. It must be one SELECT that neither writes nor locks rows.
 */
#ifndef CAIRN_SERVER_SQL_BUILTIN_HOST_QUERY_H
#define CAIRN_SERVER_SQL_BUILTIN_HOST_QUERY_H

#include "server/sql/builtin/host_int.h"

/* Answers one of the functions from HOST_TS_REWRITE_QUERY to HOST_QUERY_TO_XML. */
int host_query_call(struct host_answer *a, enum host_func func, struct err *err) MUST_CHECK;
/* Sets *shape to the query's columns, and *body to its text without a semicolon. */
int host_query_describe(struct host_answer *a, const char *sql, struct result_shape *shape,
                        const char **body, struct err *err) MUST_CHECK;
/* Runs the query, and calls `each` with the values of every row. */
int host_query_run(struct host_answer *a, const char *sql,
                   int (*each)(void *ctx, const struct datum *row, struct err *err), void *ctx,
                   struct err *err) MUST_CHECK;

/* ---- host_query_search.c ---- */

int host_query_ts_rewrite(struct host_answer *a, struct err *err) MUST_CHECK;
int host_query_ts_stat(struct host_answer *a, struct err *err) MUST_CHECK;

/* ---- host_query_xml.c ---- */

/* Implements table_to_xml and query_to_xml. */
int host_query_to_xml(struct host_answer *a, bool is_table, struct err *err) MUST_CHECK;

#endif
