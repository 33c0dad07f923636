/* search_path.h: decides when user-defined objects hide built-in ones.
 *
 * pg_catalog is searched first unless the search path lists it explicitly. With `search_path = s,
 * pg_catalog`, a function, operator or type in s hides the built-in one of the same name. Nothing
 * is hidden in the server's own statements (view.is_trusted), nor in stored expressions, where an
 * unqualified name always refers to a built-in object.
 */
#ifndef CAIRN_PLANNER_CATALOG_SEARCH_PATH_H
#define CAIRN_PLANNER_CATALOG_SEARCH_PATH_H

#include "planner/catalog/catalog.h"

/* Returns true if `schema` is searched before `built_in`, which is pg_catalog or an extension's
 * schema. */
bool search_path_precedes(const struct catalog_view *v, uint32_t schema, uint32_t built_in);
/* Returns the number of schemas on the search path that precede pg_catalog. */
uint32_t search_path_ahead(const struct catalog_view *v);
/* Returns true if a schema that precedes pg_catalog has an object of that class and name. */
bool search_path_hides(const struct catalog_view *v, uint32_t class_oid, const char *name);
/* Returns true if a built-in function of this name can rank below users' functions. */
bool search_path_ranks_last(const char *name);
/* Returns true if a schema that precedes pg_catalog has a function or operator called `name`, with
 * any argument types. */
bool search_path_hides_routine(const struct catalog_view *v, const char *name);
/* Returns true if any schema on the search path has a function or operator called `name`. Such a
 * routine wins over a built-in one if its argument types match better, regardless of pg_catalog's
 * position. */
bool search_path_has_routine(const struct catalog_view *v, const char *name);
/* Returns true if a routine with the same name but a different owner exists on the search path or
 * in the schema of `routine`. A newer built-in function counts too, because some roles prefer
 * it. */
bool search_path_has_rival(const struct catalog_view *v, const struct cat_object *routine);

#endif
