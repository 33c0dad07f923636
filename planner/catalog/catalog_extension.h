/* catalog_extension.h: where the names of an extension's objects are found.
 *
 * CREATE EXTENSION stores one object of CLASS_EXTENSION, which has a name and a schema and no more.
 * The extension's types, functions, operators and casts are compiled in (types/type/extension.h):
 * they are in that schema of that database, and in other databases they are not.
 *
 * Bound text has them as "\x01<oid>" like stored objects, and what uses one of them depends on the
 * extension's number (dependency.h).
 *
 * Operators are found whatever the search path is. In PostgreSQL a session without citext's schema
 * on its path compares citext as text, in silence; here a check or an index means the same to all.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_EXTENSION_H
#define CAIRN_PLANNER_CATALOG_CATALOG_EXTENSION_H

#include "planner/catalog/catalog.h"
#include "types/type/extension.h"

enum { CLASS_OPERATOR = 2617, CLASS_EXTENSION = 3079, OID_PLPGSQL = 16 };

/* The object of the extension that has this number, or an object with this OID; NULL = none. */
const struct cat_object *catalog_extension(const struct catalog_view *v, uint32_t oid);
/* The number that its dependants know an extension's object by; 0 for other objects. */
uint32_t cat_extension_number(const struct cat_object *obj);

/* Of any compiled-in object: pg_catalog, or its extension's schema; 0: this database has it not. */
uint32_t catalog_builtin_schema(const struct catalog_view *v, uint32_t oid);
/* Is it found by its name in this schema? schema NULL: along the search path; in bound text it is
 * the object's own mark. */
bool catalog_builtin_is_in(const struct catalog_view *v, uint32_t oid, const char *schema);
/* The same by the schema's OID; 0: along the search path. */
bool catalog_builtin_is_at(const struct catalog_view *v, uint32_t oid, uint32_t schema);
/* The schema to write before its name; NULL: none is needed. */
const char *catalog_builtin_qualifier(const struct catalog_view *v, uint32_t oid);

#endif
