/* policy.h: the policies of row security, as the catalog holds them.
 *
 * A policy is an object of CLASS_POLICY whose parent and namespace are its table. Each of its two
 * conditions is kept as a view is, as the bound text of SELECT FROM table WHERE condition: it may
 * hold subqueries, which read the row and other tables.
 */
#ifndef CAIRN_PLANNER_CATALOG_PRIVILEGE_POLICY_H
#define CAIRN_PLANNER_CATALOG_PRIVILEGE_POLICY_H

#include "planner/catalog/role.h"

enum { CLASS_POLICY = 3256 };

struct cat_policy {
    char command; /* polcmd: '*' all, 'r' SELECT, 'a' INSERT, 'w' UPDATE, 'd' DELETE */
    bool restrictive;
    uint32_t n_roles;
    uint32_t *roles;
    const char *using_query, *check_query; /* NULL: it has none */
    uint32_t n_columns;
    int32_t *columns; /* of its table, which the two read */
};

/* The policies of a table in the order of their names. Returns how many. */
uint32_t policies_of(const struct catalog_view *v, uint32_t table_oid, struct arena *arena,
                     const struct cat_object ***out);
/* Do the table's policies hold for this role? */
bool policies_bind(const struct catalog_view *v, const struct cat_object *table, uint32_t role);
/* Statistics hold values of all rows: they are for who may read the column under no policy. */
bool statistics_are_visible(const struct catalog_view *v, const struct cat_object *table,
                            int32_t attnum);
/* One of the two conditions as SQL, with today's names. */
int policy_condition_sql(const struct catalog_view *v, const struct cat_object *policy,
                         const char *bound, struct arena *arena, const char **sql,
                         struct err *err) MUST_CHECK;

#endif
