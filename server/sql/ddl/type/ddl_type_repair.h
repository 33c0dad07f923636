/* ddl_type_repair.h: types and casts that CREATE DATABASE ... TEMPLATE of earlier releases copied
 * wrongly.
 *
 * The copy of a range type got an OID that names another subtype. The copy of a cast, and the
 * subtype_diff function of a range type, kept the OIDs of objects in the template.
 */
#ifndef CAIRN_SERVER_SQL_DDL_TYPE_DDL_TYPE_REPAIR_H
#define CAIRN_SERVER_SQL_DDL_TYPE_DDL_TYPE_REPAIR_H

#include "server/sql/ddl/common/ddl_int.h"

/* Whether `obj` is a range type whose OID does not name its declared subtype. */
bool ddl_range_has_wrong_oid(const struct cat_object *obj);
/* Whether `obj` is a cast or a range type that refers to an object of another database. */
bool ddl_has_foreign_oids(const struct cat_object *obj);
/* Repairs all such objects of the current database, and counts them. A range type gets a new OID.
 * The objects that use it are locked and follow, and tables that hold its values are rewritten. */
int ddl_repair_types(struct ddl *d, uint32_t *count, struct err *err) MUST_CHECK;

#endif
