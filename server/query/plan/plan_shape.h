/* plan_shape.h: decides from the operators of a plan whether it is as good for all values of a
 * statement's literals as it is for the values that it was made for. */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_SHAPE_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_SHAPE_H

#include "server/query/plan/planning.h"

/* Returns true if the choice of this plan does not depend on the values that are compared. That is
 * the case if it reads no table, if it reads at most one row from each table by a unique key, or if
 * it reads one table by a prefix of its primary key and the table has no other index. Plans with
 * subqueries, views, partitions, inheritance, row-level security, a missing privilege or a constant
 * that was read from the clock never qualify. */
bool plan_shape_is_stable(const struct catalog_view *view, const struct cached_plan *plan);
/* Works like plan_shape_is_stable, but also accepts tables with row security. */
bool plan_shape_ignores_estimates(const struct catalog_view *view, const struct cached_plan *plan);

/* Returns true if the plan is a query that returns one range of an index and has no other
 * condition. The range must be given by equalities, or be read under a LIMIT without lookups in the
 * table. Only a very frequent value can then call for another plan, so this returns false if a plan
 * with lookups has variants (plan_variant.h). */
bool plan_shape_is_one_range(const struct catalog_view *view, const struct cached_plan *plan);

/* Returns true if two plans have the same result columns, locks, operators and access paths. Both
 * must satisfy one of the functions above. `b` may have more conditions evaluated by storage than
 * `a`. */
bool plan_shape_equal(const struct cached_plan *a, const struct cached_plan *b);

#endif
