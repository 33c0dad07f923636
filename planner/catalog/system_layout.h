/* system_layout.h: the columns that a system table has in each PostgreSQL version.
 *
 * A table whose columns differ in version 18 has a second compiled-in object, its layout, with an
 * internal OID and a row type of its own. The binder picks the layout when it reads a name. Plans
 * and stored text then refer to it by OID, so a view or a column of a row type keeps its columns
 * when postgresql_version changes. The rows always follow the reader's version.
 *
 * Everything else, including regclass, tableoid, privileges and the functions that generate rows,
 * uses the table's public OID. A view that version 15 lacks has only a layout, whose OID is public.
 */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_LAYOUT_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_LAYOUT_H

#include "planner/catalog/catalog.h"

/* Returns the layout with this OID, or NULL. */
const struct cat_object *system_layout_object(uint32_t oid);
/* Returns the layout of `table` in a version. Any other object, or NULL, is returned unchanged. */
const struct cat_object *system_layout_in(enum pg_version version, const struct cat_object *table);
/* Returns the public OID of a layout. Any other OID is returned unchanged. */
uint32_t system_layout_public_oid(uint32_t oid);
/* Returns the number under which a column's privileges are stored, or 0 if version 15 lacks it. */
int32_t system_layout_public_attnum(const struct cat_object *table, int32_t attnum);
/* Returns a view of pg_catalog that `version` has and version 15 lacks, or NULL. */
const struct cat_object *system_layout_added(enum pg_version version, const char *name);
/* Iterates over the system tables of a version, as the objects with public OIDs. *at starts at 0.
 */
const struct cat_object *system_layout_next_table(enum pg_version version, uint32_t *at);
/* Returns true if the table has this column in any version. */
bool system_layout_knows_column(uint32_t public_oid, const char *column);

/* Returns true if `found`, which may be NULL, is `table` or has `table` as a layout. */
static inline bool system_layout_is_same(const struct cat_object *found,
                                         const struct cat_object *table)
{
    return found && table && found->oid == system_layout_public_oid(table->oid);
}

#endif
