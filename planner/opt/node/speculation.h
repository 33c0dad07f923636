/* speculation.h: decides what a rewrite may compute for rows that the query as written would have
 * discarded first. Such a computation must not raise an error or have an effect. */
#ifndef CAIRN_PLANNER_OPT_NODE_SPECULATION_H
#define CAIRN_PLANNER_OPT_NODE_SPECULATION_H

#include "types/expr/tree.h"

/* Returns whether `e` has no effect and cannot fail. Unlike EXPR_FALLIBLE, it checks the operands:
 * for example, the product of two numeric(7, 2) columns cannot overflow. An aggregate call passes
 * if classify_aggregate knows it, and if its comparisons cannot fail. */
bool may_speculate(const struct expr *e);
/* Returns whether `term` compares a column with a value that depends only on the session, as in
 * `org = current_setting('app.org')::int`. Such a value may fail, but PostgreSQL computes it for
 * its estimate, so the statement fails there even if the subquery never runs. */
bool compares_with_setting(const struct expr *term);

enum plain_aggregate {
    PLAIN_NONE,
    PLAIN_COUNT,
    PLAIN_SUM, /* A sum without rounding. */
    PLAIN_AVG, /* An average of such a sum. */
    /* An aggregate such as min, max or bit_or. It ignores duplicates, returns a single value as it
     * is, and can be applied to its own results. */
    PLAIN_EXTREME
};
/* Classifies a built-in aggregate call without ORDER BY. The order of its input decides at most
 * which of several equally valid values it returns. */
enum plain_aggregate classify_aggregate(const struct expr *call);
/* Returns a call without ORDER BY or DISTINCT. `arg` is NULL for count(*), and `filter` may be. */
struct expr *make_plain_aggregate(struct arena *arena, uint32_t func, uint32_t type,
                                  struct expr *arg, struct expr *filter);
/* Returns whether values of `e` that are equal are also identical, which 1.0 and 1.00 are not. */
bool has_exact_equality(const struct expr *e);
/* Returns whether the type of `e` is known to have an equality that grouping and the operator =
 * share, and that cannot fail. */
bool has_ordinary_equality(const struct expr *e);
/* Returns whether `e` is a record or an array whose parts may lack a comparison. */
bool comparison_may_fail(const struct expr *e);
/* Returns whether the DISTINCT aggregate call `call` has no effect and cannot fail. */
bool may_speculate_distinct(const struct expr *call);

#endif
