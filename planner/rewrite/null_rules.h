/* null_rules.h: removes the handling of nulls that hides a join key or a plain row count.
 *
 * Only a column of the primary key counts as never null. A snapshot can be older than a NOT NULL
 * constraint, but no version of a row has a null in its key.
 */
#ifndef CAIRN_PLANNER_REWRITE_NULL_RULES_H
#define CAIRN_PLANNER_REWRITE_NULL_RULES_H

#include "planner/opt/node/opt.h"

/* Turns `a IS NOT DISTINCT FROM b` and `a = b OR a IS NULL AND b IS NULL` into an equality where
 * they join two relations, or a subquery and its outer row. It is `a = b` if one side is never
 * null, and otherwise `ARRAY[a] = ARRAY[b]`, since arrays compare their nulls as equal. Outer joins
 * must have been reduced before, because the new conditions may be strict. */
void rewrite_null_equalities(struct planner *p, struct query *q);
/* Turns the count of a column that is never null into count(*), which reads no column. */
MUST_CHECK int rewrite_key_counts(struct planner *p, struct query *q, struct err *err);

#endif
