/* system_rows_access.h: generates the rows of the system catalogs for roles, privileges and
 * policies. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_ACCESS_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_SYSTEM_ROWS_ACCESS_H

#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/system/system_rows_int.h"

system_rows_maker make_pg_auth_members, make_pg_group, make_pg_parameter_acl, make_pg_shdepend,
    make_pg_policies;

/* Sets an ACL column such as relacl in the current row. The column stays null if the object has no
 * stored ACL. */
void system_row_acl(struct system_rows *rows, const char *column, enum acl_kind kind, uint32_t oid,
                    int32_t attnum);

#endif
