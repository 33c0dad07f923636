/* dumped_grant.h: carries the options INHERIT and SET through pg_dumpall under version 15.
 *
 * That version's dump has no place for them in GRANT, but it has each role's settings before the
 * memberships. The options therefore appear to pg_dumpall as a setting of the member:
 *
 *     cairn_dump.grant_<hash of the granted role's name> = 'INHERIT FALSE, SET FALSE'
 *
 * The GRANT that creates the membership applies the setting and removes it.
 */
#ifndef CAIRN_PLANNER_CATALOG_PRIVILEGE_DUMPED_GRANT_H
#define CAIRN_PLANNER_CATALOG_PRIVILEGE_DUMPED_GRANT_H

#include "planner/catalog/role.h"

/* Returns the "name=value" for the grants of `role` to `member`, or NULL if they need none. */
const char *dumped_grant_describe(const struct catalog_view *view, const struct cat_object *member,
                                  uint32_t role, struct arena *arena);
/* Moves the options from the settings of `member`, which is being changed, to its new
 * membership. */
void dumped_grant_apply(const struct catalog_view *view, struct cat_object *member,
                        struct cat_membership *m);

#endif
