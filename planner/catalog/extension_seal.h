/* extension_seal.h: keeps the SQL code of built-in extensions from calling the code of users.
 *
 * An extension shares its schema with roles that can add a better match for any call, whether or
 * not the call names the schema. The bundled scripts and the SQL members of compiled-in extensions
 * are therefore *sealed*. Their statements see only compiled-in functions, operators and casts, and
 * the extension's own members. No user's type hides a compiled-in one.
 *
 * Stored definitions and the routines that a statement triggers are not sealed. Neither is the DDL
 * that a sealed routine runs, because it can bind the definitions of a user's table again. Such DDL
 * must call only compiled-in functions, with their schema and their exact argument types.
 *
 * A query that a function such as query_to_xml gets as text is not sealed, because it can come from
 * a user's view. Sealed code must not call these functions itself.
 *
 * The owner of any other extension can add members to it. The routines of the other bundled
 * extensions must thus have a fixed search path, a body that is bound at creation, or only names in
 * pg_catalog.
 */
#ifndef CAIRN_PLANNER_CATALOG_EXTENSION_SEAL_H
#define CAIRN_PLANNER_CATALOG_EXTENSION_SEAL_H

#include "planner/catalog/catalog.h"

/* Returns the OID of a routine's extension if its body is sealed, and otherwise 0. */
uint32_t extension_seal_of(const struct catalog_view *v, uint32_t routine_oid);
/* Returns whether the sealed code of an extension must not see a function or operator. */
bool extension_seal_hides(const struct catalog_view *v, uint32_t extension_oid,
                          const struct cat_object *routine);

#endif
