/* bind_inline_set.h: replaces calls of set-returning SQL functions in FROM by their queries.
 *
 * Conditions, orders and limits then reach the tables in the function. As in PostgreSQL, the
 * function must be a single SELECT, and must not be VOLATILE, STRICT or SECURITY DEFINER, or have a
 * SET clause. A body that cannot be bound stays a call, which reports the error when it runs.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_INLINE_SET_H
#define CAIRN_PLANNER_BIND_BIND_INLINE_SET_H

#include "planner/bind/binder.h"

/* Call this after the statement is bound, and before privileges and policies are applied. */
void bind_inline_sets(struct binder *b);

#endif
