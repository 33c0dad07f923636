/* speculation.h: decides what a rewrite may compute for rows that the query as written would have
 * discarded first. Such a computation must not raise an error or have an effect. */
#ifndef CAIRN_PLANNER_OPT_NODE_SPECULATION_H
#define CAIRN_PLANNER_OPT_NODE_SPECULATION_H

#include "types/expr/tree.h"

/* Returns whether `e` has no effect and cannot fail. Unlike EXPR_FALLIBLE, it checks the operands:
 * for example, the product of two numeric(7, 2) columns cannot overflow. An aggregate call passes
 * if it is a count, a minimum, a maximum, or an exact sum or average, without ORDER BY. */
bool may_speculate(const struct expr *e);

enum plain_aggregate { PLAIN_NONE, PLAIN_COUNT, PLAIN_SUM, PLAIN_AVG, PLAIN_EXTREME };
/* Classifies a built-in aggregate call whose result does not depend on the order of its input. */
enum plain_aggregate classify_aggregate(const struct expr *call);
/* Returns whether values of `e` that are equal are also identical, which 1.0 and 1.00 are not. */
bool has_exact_equality(const struct expr *e);

#endif
