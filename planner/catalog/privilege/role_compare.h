/* role_compare.h: decides whether one role would gain rights if its code ran as another role. */
#ifndef CAIRN_PLANNER_CATALOG_PRIVILEGE_ROLE_COMPARE_H
#define CAIRN_PLANNER_CATALOG_PRIVILEGE_ROLE_COMPARE_H

#include "planner/catalog/catalog.h"

/* Returns true if `role` has a right in the view's database that `other` lacks. Rights are the
 * attributes of roles, predefined roles, admin options, ownership, privileges and access to rows
 * under policies. Logging in, temporary objects and the ownership of large objects do not count.
 * Two roles can each have more rights than the other. The call may read the whole catalog. */
bool role_has_more_rights(const struct catalog_view *v, uint32_t role, uint32_t other);

#endif
