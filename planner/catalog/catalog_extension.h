/* catalog_extension.h: name lookup for the objects of built-in extensions. extension_member.h
 * describes the extensions that are written in SQL.
 *
 * CREATE EXTENSION stores one object of CLASS_EXTENSION, which has only a name and a schema. The
 * extension's types, functions, operators and casts are compiled in (types/type/extension.h). They
 * are visible in that schema of that database, and do not exist in other databases.
 *
 * Stored expressions refer to them by marker, like stored objects. An object that uses one of
 * them depends on the extension's number (dependency.h).
 *
 * An extension's operators are found regardless of the search path, so a check constraint or index
 * means the same in every session. In PostgreSQL, by contrast, a session without citext's schema on
 * its path silently compares citext values as text.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_EXTENSION_H
#define CAIRN_PLANNER_CATALOG_CATALOG_EXTENSION_H

#include "planner/catalog/catalog.h"
#include "types/type/extension.h"

enum { OID_PLPGSQL = 16 };

/* Returns the version that the extension has in this version of PostgreSQL. */
const char *extension_version_in(const struct extension *x, enum pg_version version);
/* Returns the database's extension of either kind that has this name, or NULL. */
const struct cat_object *catalog_extension_named(const struct catalog_view *v, const char *name);
/* Returns the catalog object of an installed extension, or NULL if it is not installed. `oid` is
 * the extension's number or the OID of one of its members. */
const struct cat_object *catalog_extension(const struct catalog_view *v, uint32_t oid);
/* Returns the number under which dependencies refer to the extension `obj`, or 0 if `obj` is not a
 * compiled-in extension. */
uint32_t cat_extension_number(const struct cat_object *obj);

/* Returns the schema of a compiled-in object, which is pg_catalog or its extension's schema.
 * Returns 0 if the extension is not installed in this database. */
uint32_t catalog_builtin_schema(const struct catalog_view *v, uint32_t oid);
/* Returns true if the compiled-in object `oid` is found in `schema`, or on the search path if
 * `schema` is NULL. In stored expressions, `schema` is the object's own marker. */
bool catalog_builtin_is_in(const struct catalog_view *v, uint32_t oid, const char *schema);
/* Returns true if the compiled-in object `oid` is in the schema with OID `schema`, or on the search
 * path if `schema` is 0. */
bool catalog_builtin_is_at(const struct catalog_view *v, uint32_t oid, uint32_t schema);
/* Returns the object that stores the changes to a function of an extension, or NULL. */
const struct cat_object *catalog_builtin_holder(const struct catalog_view *v, uint32_t func);
/* Returns whether ALTER FUNCTION has declared a STABLE function of an extension IMMUTABLE. */
bool catalog_builtin_is_marked_immutable(const struct catalog_view *v, uint32_t func);
/* Returns the schema with which the compiled-in object's name must be qualified, or NULL if it
 * needs no qualification. */
const char *catalog_builtin_qualifier(const struct catalog_view *v, uint32_t oid);

#endif
