/* join_width.h: keeps the relations of each join within what a struct relset can hold.
 *
 * A set has a word for each block of 64 consecutive relation numbers that it touches. A statement
 * with fewer than REL_NESTED_MAX relations always fits. In a larger one, the relations of a join do
 * not fit if many of them are separated by long runs of subqueries.
 */
#ifndef CAIRN_PLANNER_REWRITE_JOIN_WIDTH_H
#define CAIRN_PLANNER_REWRITE_JOIN_WIDTH_H

#include "planner/bind/binder.h"

/* Fails with statement_too_complex (54001) if the relations in the FROM clause of `q` and of its
 * subqueries in FROM do not fit. */
int join_width_check(const struct binder *b, const struct query *q, struct err *err) MUST_CHECK;
/* Returns whether `sub` can join `q`, and still leave room for the queries around `q`. */
bool join_width_allows(const struct binder *b, const struct query *q, const struct query *sub);

#endif
