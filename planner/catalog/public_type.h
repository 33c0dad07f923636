/* public_type.h: the OIDs under which clients see the array types of built-in extensions.
 *
 * Some drivers know PostgreSQL's own array types, and look up only those with OIDs from 16384 on.
 * The compiled-in OIDs of extensions are lower. Clients therefore see such an array under the OID
 * of its element type with USER_TYPE_ARRAY, like the array of a user-defined type. That public OID
 * appears in the protocol, the system tables and regtype values. Plans and descriptors keep the
 * compiled-in one.
 *
 * An extension that an earlier version created shows the compiled-in OIDs for good, because running
 * clients have cached them, and stored regtype values contain them.
 */
#ifndef CAIRN_PLANNER_CATALOG_PUBLIC_TYPE_H
#define CAIRN_PLANNER_CATALOG_PUBLIC_TYPE_H

#include "planner/catalog/catalog.h"

/* Gives public OIDs to the array types of a new built-in extension. */
void public_type_enable(struct cat_object *extension);
/* Returns the OID that clients see for a type. */
uint32_t public_type_oid(const struct catalog_view *view, uint32_t type);
/* Returns the type that a client means by an OID. */
uint32_t public_type_resolve(uint32_t oid);

#endif
