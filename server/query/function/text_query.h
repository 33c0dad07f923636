/* text_query.h: runs a query that a built-in function gets as text.
 *
 * The query runs with the caller's privileges, and with the snapshot that a statement in a volatile
 * function would have. It must be one SELECT that neither writes nor locks rows.
 */
#ifndef CAIRN_SERVER_QUERY_FUNCTION_TEXT_QUERY_H
#define CAIRN_SERVER_QUERY_FUNCTION_TEXT_QUERY_H

#include "server/builtin/host_answer.h"

/* Sets *shape to the query's columns, and *body to its text without a semicolon. */
int text_query_describe(struct host_answer *a, const char *sql, struct result_shape *shape,
                        const char **body, struct err *err) MUST_CHECK;
/* Runs the query, and calls `each` with the values of every row. */
int text_query_run(struct host_answer *a, const char *sql,
                   int (*each)(void *ctx, const struct datum *row, struct err *err), void *ctx,
                   struct err *err) MUST_CHECK;

#endif
