/* query_function.h: the built-in functions that run queries of their own. */
#ifndef CAIRN_SERVER_QUERY_FUNCTION_QUERY_FUNCTION_H
#define CAIRN_SERVER_QUERY_FUNCTION_QUERY_FUNCTION_H

#include "server/builtin/host_answer.h"

/* Answers a call with one of the functions below. */
int query_function_call(struct host_answer *a, enum host_func func, struct err *err) MUST_CHECK;

int query_function_ts_rewrite(struct host_answer *a, struct err *err) MUST_CHECK;
int query_function_ts_stat(struct host_answer *a, struct err *err) MUST_CHECK;
/* Implements table_to_xml and query_to_xml. */
int query_function_to_xml(struct host_answer *a, bool is_table, struct err *err) MUST_CHECK;
/* Implements pg_get_object_address. Fails with invalid_parameter_value (22023) for malformed
 * arguments, and with the usual error of its kind if the object does not exist. */
int query_function_find_address(struct host_answer *a, struct err *err) MUST_CHECK;

#endif
