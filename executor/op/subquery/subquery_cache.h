/* subquery_cache.h: access to the rows that a KEPT operator has cached. */
#ifndef CAIRN_EXECUTOR_OP_SUBQUERY_SUBQUERY_CACHE_H
#define CAIRN_EXECUTOR_OP_SUBQUERY_SUBQUERY_CACHE_H

#include "executor/exec_int.h"
#include "executor/op/join/join_table.h"

/* Returns the cached rows of the KEPT operator `op`, or NULL if it has none. They stay unchanged
 * until the operator runs again or gets subquery_cache_expect. */
const struct join_table *subquery_cache_table(const struct op *op);
/* Returns whether that table has all rows of the key in row `row` of `keys`. */
bool subquery_cache_covers(const struct op *op, const struct batch *keys, uint32_t row);

/* Returns whether subquery_cache_expect may make a difference now. */
bool subquery_cache_wants_keys(const struct op *op);
/* Announces that the subquery is certain to run for all rows of `keys`, which has a flat vector for
 * each key column and no selection. The operator may then read the rows of these keys, or of all
 * keys. It fails only with an error that the statement cannot defer. */
int subquery_cache_expect(struct op *op, const struct batch *keys, struct err *err) MUST_CHECK;

#endif
