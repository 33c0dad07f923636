/* extension_member.h: the stored form of an extension that scripts have created.
 *
 * Its object of CLASS_EXTENSION has the attribute "version", and "relocatable" if it may be moved.
 * It uses the extensions that it requires.
 *
 * Each member has a *membership*, which is an object of CLASS_EXTENSION_MEMBER. The member is its
 * parent and its namespace, and the extension is the only object that it uses. Its ACLs are the
 * member's initial privileges (pg_init_privs). The membership of a configuration table has the
 * attributes "condition" and "position", which orders pg_extension.extconfig.
 */
#ifndef CAIRN_PLANNER_CATALOG_EXTENSION_MEMBER_H
#define CAIRN_PLANNER_CATALOG_EXTENSION_MEMBER_H

#include "planner/catalog/catalog.h"

/* Returns the version of an extension that scripts have created, or NULL for a built-in one. */
const char *extension_script_version(const struct cat_object *extension);
struct cat_object *extension_membership_create(uint32_t oid, const struct cat_object *member,
                                               uint32_t extension_oid);
/* These functions return the membership and the extension of an object, or NULL if it has none. */
const struct cat_object *extension_membership_find(const struct catalog_view *v, uint32_t oid);
const struct cat_object *extension_of_member(const struct catalog_view *v, uint32_t oid);
/* Iterates over the memberships in an extension. Set *at to 0 before the first call. */
const struct cat_object *extension_membership_next(const struct catalog_view *v,
                                                   uint32_t extension_oid, uint64_t *at);
/* Returns the position of a configuration table, or 0 for any other member. */
uint64_t extension_membership_position(const struct cat_object *membership);

#endif
