/* shared_cte.h: reduces the work of a WITH query that has several readers.
 *
 * If every reader restricts a column, the OR of the restrictions is pushed into the query, and each
 * reader keeps its own. Columns that no reader uses are dropped. A query that only joins whole
 * tables is copied to its readers instead, so that their key filters reach its scans.
 *
 * MATERIALIZED, recursive, volatile and writing queries stay as they are. A condition is pushed
 * only if it cannot fail, so no new error can appear.
 */
#ifndef CAIRN_PLANNER_OPT_SHARED_CTE_H
#define CAIRN_PLANNER_OPT_SHARED_CTE_H

#include "planner/opt/node/opt.h"

/* Changes the last WITH query in p->shared_ctes and removes it from there. `top` is the statement.
 * The caller runs mark_used before and after each call. Returns 0 or an error code. */
int reduce_shared_cte(struct planner *p, const struct query *top, struct err *err) MUST_CHECK;

#endif
