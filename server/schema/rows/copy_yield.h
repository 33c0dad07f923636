/* copy_yield.h: decides when an automatic copy must release its locks for others (resharding.md,
 * T22). The checks never fail for a user's statement. A job resumes after their errors. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_COPY_YIELD_H
#define CAIRN_SERVER_SCHEMA_ROWS_COPY_YIELD_H

#include <stdint.h>

#include "base/err.h"

struct ddl;
struct sql_node;

/* Returns a live node that is being drained, or 0. */
uint32_t copy_yield_draining_node(const struct sql_node *node);
/* Fails if the copy holds up a drain, or a lock request on the table behind which statements queue.
 * It does not wait. */
MUST_CHECK int copy_yield_check(struct ddl *d, uint32_t table_oid, struct err *err);
/* Fails with lock_not_available (55P03) if the copy holds up any maintenance statement, such as
 * ANALYZE. It asks all nodes. */
MUST_CHECK int copy_yield_check_waiters(struct ddl *d, uint32_t table_oid, struct err *err);

#endif
