/* host_statistics.h: the rows of pg_stats_ext_exprs. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_STATISTICS_H
#define CAIRN_SERVER_BUILTIN_HOST_STATISTICS_H

#include "server/builtin/host_int.h"

int host_add_expression_stats(struct system_rows *rows, const struct session *s,
                              struct err *err) MUST_CHECK;

#endif
