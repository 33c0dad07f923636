/* subquery_cache.h: access to the rows that a KEPT operator has cached. */
#ifndef CAIRN_EXECUTOR_OP_SUBQUERY_CACHE_H
#define CAIRN_EXECUTOR_OP_SUBQUERY_CACHE_H

#include "executor/exec_int.h"
#include "executor/op/join_table.h"

/* Returns the rows for all keys of the KEPT operator `op`, or NULL if it has not read them. The
 * table stays unchanged until the operator is closed. */
const struct join_table *subquery_cache_table(const struct op *op);

#endif
