/* catalog_cast.h: the casts of CREATE CAST.
 *
 * One is an object of CLASS_CAST outside of any schema, called "<from>,<to>" by the OIDs of its
 * types, whose attributes (collation.h) are those of struct cast_info.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_CAST_H
#define CAIRN_PLANNER_CATALOG_CATALOG_CAST_H

#include "planner/catalog/catalog.h"
#include "types/func/func.h"

enum { CLASS_CAST = 2605 };

/* NULL = none. */
const struct cat_object *catalog_cast(const struct catalog_view *v, uint32_t from, uint32_t to);
struct cast_info cat_cast_info(const struct cat_object *cast);
struct cat_object *cat_cast_create(const struct cast_info *info, uint32_t db_oid);

#endif
