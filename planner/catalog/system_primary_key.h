/* system_primary_key.h: the primary keys that PostgreSQL declares for its catalogs. A query that
 * groups by such a key may select the catalog's other columns. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_PRIMARY_KEY_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_PRIMARY_KEY_H

#include "planner/catalog/catalog.h"

/* Returns the key of a system table as a constraint that has only its kind and columns. Returns
 * NULL for a system view, and for a catalog without a key. */
const struct cat_constraint *system_primary_key_of(const struct cat_object *table,
                                                   struct arena *arena);

#endif
