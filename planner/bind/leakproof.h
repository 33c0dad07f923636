/* leakproof.h: what a condition could tell of a row that it must not see.
 *
 * A *guard* is a condition that hides rows: a table's policies, the WHERE of a security_barrier
 * view. There is one rule: a term may see a row before its guard only if it is leak-proof. It is
 * kept in two ways:
 *
 *     a guard that the table's scan can ask   is written before all other terms, and in a
 *                                             statement with guards only leak-proof terms
 *                                             overtake others (order_terms)
 *     any other                               lies in a query that is a barrier: it is not pulled
 *                                             up, and only leak-proof terms move in (push.c)
 *
 * Spans, tests in storage, look-ups and filters at run time compare a column with a value, which
 * is leak-proof. Code that evaluates a term ahead of terms that were written before it asks
 * term_may_run_early; code that moves a term across a barrier asks term_is_leakproof.
 */
#ifndef CAIRN_PLANNER_BIND_LEAKPROOF_H
#define CAIRN_PLANNER_BIND_LEAKPROOF_H

#include "types/expr/tree.h"

struct binder;

/* It can neither fail nor do anything but give its value. What reads no column counts too: that it
 * is computed at all tells that some row has passed the terms before it. */
bool term_is_leakproof(const struct expr *e);
/* Whether the term may be evaluated on rows that the terms written before it have not accepted
 * yet. Any of those terms may be a guard. */
bool term_may_run_early(const struct binder *b, const struct expr *term);

#endif
