/* policy.h: the catalog representation of row security policies.
 *
 * A policy is an object of CLASS_POLICY that has its table as both parent and namespace. Its USING
 * and WITH CHECK conditions may contain subqueries that read the current row and other tables. Each
 * is therefore stored like a view, as the text of the query SELECT FROM table WHERE condition.
 */
#ifndef CAIRN_PLANNER_CATALOG_PRIVILEGE_POLICY_H
#define CAIRN_PLANNER_CATALOG_PRIVILEGE_POLICY_H

#include "planner/catalog/role.h"
#include "planner/catalog/rule_policy.h"

/* Returns true if the table's row security policies apply to `role`. */
bool policies_apply_to_role(const struct catalog_view *v, const struct cat_object *table,
                            uint32_t role);
/* Returns true if the current role may see the statistics of a column. Statistics contain values
 * from all rows, so the role needs SELECT on the column and must not be subject to row security on
 * the table. */
bool statistics_are_visible(const struct catalog_view *v, const struct cat_object *table,
                            int32_t attnum);
/* Converts `bound`, one of the policy's stored conditions, to SQL that uses the current names of
 * the table and its columns. */
int policy_condition_sql(const struct catalog_view *v, uint32_t table_oid, const char *bound,
                         bool is_pretty, struct arena *arena, const char **sql,
                         struct err *err) MUST_CHECK;

#endif
