/* copied_types.h: repairs the range types and casts that CREATE DATABASE ... TEMPLATE copied
 * incorrectly in earlier releases.
 *
 * The copy of a range type got an OID that encodes a different subtype. The copy of a cast, and the
 * subtype_diff function of a range type, kept the OIDs of objects in the template database.
 */
#ifndef CAIRN_SERVER_UPGRADE_REPAIR_COPIED_TYPES_H
#define CAIRN_SERVER_UPGRADE_REPAIR_COPIED_TYPES_H

#include "planner/catalog/catalog.h"

struct ddl;

/* Returns whether `obj` is a range type whose OID does not encode its declared subtype. */
bool ddl_range_has_wrong_oid(const struct cat_object *obj);
/* Returns whether `obj` is a cast or a range type that refers to an object of another database. */
bool ddl_has_foreign_oids(const struct cat_object *obj);
/* Repairs all wrongly copied range types and casts of the current database, and sets *count to
 * their number. A range type gets a new OID. The objects that use it are locked and updated, and
 * the tables that store its values are rewritten. */
int ddl_repair_types(struct ddl *d, uint32_t *count, struct err *err) MUST_CHECK;

#endif
