/* leakproof.h: keeps query conditions from revealing rows that the user may not see.
 *
 * A *guard* is a condition that hides rows: a table's row security policies, or the WHERE clause of
 * a security_barrier view. A term of a condition may be evaluated on a row before the guard only if
 * the term is leakproof. This rule is enforced in two ways:
 *
 * - A guard that the table's scan can evaluate is placed before all other terms. In a statement
 *   with guards, only leakproof terms are moved ahead of other terms (order_terms).
 * - Any other guard is placed in a subquery that is a security barrier. The subquery is not pulled
 *   up, and only leakproof terms are pushed into it (push.c).
 *
 * Key spans, filters in the storage layer, lookups and run-time filters only compare a column with
 * a value, which is leakproof. Code that evaluates a term ahead of terms that were written before
 * it must call term_may_run_early. Code that moves a term across a barrier must call
 * term_is_leakproof.
 */
#ifndef CAIRN_PLANNER_BIND_LEAKPROOF_H
#define CAIRN_PLANNER_BIND_LEAKPROOF_H

#include "types/expr/tree.h"

struct binder;

/* Returns true if `e` cannot fail and has no effect other than returning its value. This also
 * matters for a term that reads no column, because its evaluation reveals that some row passed the
 * preceding terms. */
bool term_is_leakproof(const struct expr *e);
/* Returns true if the condition `term` may be evaluated on rows that the conditions written before
 * it have not accepted yet. Any of those conditions may be a row security policy or the filter of a
 * security_barrier view. */
bool term_may_run_early(const struct binder *b, const struct expr *term);

#endif
