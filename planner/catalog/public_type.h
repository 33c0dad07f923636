/* public_type.h: the OIDs under which clients see the types of built-in extensions.
 *
 * Some drivers know PostgreSQL's own types, and look up only those with OIDs from 16384 on. The
 * compiled-in OIDs of extensions are lower. Clients therefore see such a type with the bit
 * USER_TYPE_ENUM, and its array as the element type with USER_TYPE_ARRAY. No user-defined type has
 * such an OID. The public OID appears in the protocol, the system tables and regtype values. Plans
 * and descriptors keep the compiled-in one, and public_type_resolve accepts both.
 *
 * An extension that an earlier version created keeps its OIDs until the database's owner switches
 * them, because running clients have cached them, and stored regtype values contain them.
 */
#ifndef CAIRN_PLANNER_CATALOG_PUBLIC_TYPE_H
#define CAIRN_PLANNER_CATALOG_PUBLIC_TYPE_H

#include "planner/catalog/catalog.h"
#include "types/type/user_type.h"

/* Gives public OIDs to the array types of a new built-in extension. */
void public_type_raise_arrays(struct cat_object *extension);
/* Gives public OIDs to all types of a built-in extension, or undoes that. */
void public_type_set_high(struct cat_object *extension, bool is_high);
/* Returns the OID that clients see for a type. */
uint32_t public_type_oid(const struct catalog_view *view, uint32_t type);

#endif
