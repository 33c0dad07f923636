/* search_path.h: when what users made hides what is built in.
 *
 * pg_catalog is searched first unless the path lists it: under `search_path = s, pg_catalog` a
 * function, operator or type of s takes the place of the built-in one. Never in the server's own
 * statements (view.is_trusted); nor in bound text, whose bare names are built-in ones.
 */
#ifndef CAIRN_PLANNER_CATALOG_SEARCH_PATH_H
#define CAIRN_PLANNER_CATALOG_SEARCH_PATH_H

#include "planner/catalog/catalog.h"

/* Is `schema` searched before `built_in`, which is pg_catalog or an extension's schema? */
bool search_path_precedes(const struct catalog_view *v, uint32_t schema, uint32_t built_in);
/* How many of the path's schemas come before pg_catalog. */
uint32_t search_path_ahead(const struct catalog_view *v);
/* Has one of these a function or operator of that name, whatever it takes? */
bool search_path_hides_routine(const struct catalog_view *v, const char *name);
/* Has any schema of the path? A closer match there wins wherever pg_catalog stands. */
bool search_path_has_routine(const struct catalog_view *v, const char *name);
/* Has another role put one of the routine's name on the path, or into its schema? */
bool search_path_has_rival(const struct catalog_view *v, const struct cat_object *routine);

#endif
