/* database_template.h: template0, the empty database that is compiled in.
 *
 * It is listed and can be copied, but it accepts no connections and cannot be changed. A stored
 * database of that name takes its place.
 */
#ifndef CAIRN_PLANNER_CATALOG_DATABASE_TEMPLATE_H
#define CAIRN_PLANNER_CATALOG_DATABASE_TEMPLATE_H

#include "planner/catalog/catalog.h"

extern const struct cat_object database_template0;

/* Returns the database with this name, which may be template0, or NULL. */
const struct cat_object *database_named(const struct catalog_view *view, const char *name);
/* Returns the database with this OID, which may be template0, or NULL. */
const struct cat_object *database_by_oid(const struct catalog_view *view, uint32_t oid);

#endif
