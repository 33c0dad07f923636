/* catalog_cast.h: user-defined casts (CREATE CAST).
 *
 * A cast is an object of CLASS_CAST that belongs to no schema. Its name is "<from>,<to>", made from
 * the OIDs of the two types. The fields of struct cast_info are stored as its attributes (see
 * cat_attribute in collation.h).
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_CAST_H
#define CAIRN_PLANNER_CATALOG_CATALOG_CAST_H

#include "planner/catalog/catalog.h"
#include "types/func/func.h"

/* Returns the user-defined cast between two types, or NULL if there is none. */
const struct cat_object *catalog_cast(const struct catalog_view *v, uint32_t from, uint32_t to);
struct cast_info cat_cast_info(const struct cat_object *cast);
struct cat_object *cat_cast_create(const struct cast_info *info, uint32_t db_oid);
/* A cast is listed if it was created at cluster version 13 or later. Every stored text that uses
 * such a cast lists it (types/stored/stored_text.h). */
void cat_cast_set_listed(struct cat_object *cast);
bool cat_cast_is_listed(const struct cat_object *cast);

#endif
