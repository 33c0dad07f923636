/* statistics_restore.h: pg_restore_attribute_stats() and related functions, which pg_dump calls.
 *
 * They change the statistics that ANALYZE stores with a table. Cairn measures the sizes of tables
 * itself, and derives the statistics of indexes and of table hierarchies. Such arguments are only
 * validated. As in PostgreSQL, an invalid statistic gives a warning and the result false.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_STATISTICS_RESTORE_H
#define CAIRN_SERVER_SCHEMA_TABLE_STATISTICS_RESTORE_H

#include "types/expr/host.h"

/* Runs one of the functions like a DDL statement in the host's session. */
int statistics_restore_call(struct task *task, struct expr_host *host, enum host_func func,
                            const struct datum *args, uint32_t n_args, struct datum *out,
                            struct err *err) MUST_CHECK;

#endif
