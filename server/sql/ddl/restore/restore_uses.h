/* restore_uses.h: finds the objects of this cluster that a single table from a backup refers to.
 *
 * The table's rows contain enum label positions and fields of composite types, and its expressions
 * call functions. All of these objects are identified by OID. In another cluster, or after later
 * DDL, the same OID may identify something else.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_USES_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_USES_H

#include "server/sql/ddl/restore/restore_plan.h"

/* Fails with object_not_in_prerequisite_state (55000) unless every object that `table` uses exists
 * here with the same OID and a compatible definition. */
int restore_uses_require(struct restore_plan *p, const struct cat_object *table,
                         struct err *err) MUST_CHECK;
/* Returns the object of the backup if it still exists, or else one with its name, or else NULL. */
const struct cat_object *restore_uses_find(const struct restore_plan *p, uint32_t saved_oid);
/* Returns whether the relation `here` has a column of `saved` under the same number. */
bool restore_uses_has_column(const struct restore_plan *p, const struct cat_object *here,
                             const struct cat_object *saved, int32_t attnum);

/* These functions make references to objects outside the plan refer to their counterparts. They
 * return NULL, or the name of an object that has no compatible counterpart. */
const char *restore_uses_bind(struct restore_plan *p, uint32_t saved_oid);
const char *restore_uses_bind_text(struct restore_plan *p, const char *text);
const char *restore_uses_bind_object(struct restore_plan *p, const struct cat_object *obj);

#endif
