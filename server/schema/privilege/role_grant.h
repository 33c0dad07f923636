/* role_grant.h: grants and revokes role membership.
 *
 * Under the rules of PostgreSQL 15, a member has one grant of a role, and its grantor is only a
 * record. Under those of later versions (ddl_tracks_grantors), each grantor has a separate grant,
 * which depends on that grantor's admin option. Every change locks the catalog row of the granted
 * role, so the grants of one role change in one transaction at a time.
 */
#ifndef CAIRN_SERVER_SCHEMA_PRIVILEGE_ROLE_GRANT_H
#define CAIRN_SERVER_SCHEMA_PRIVILEGE_ROLE_GRANT_H

#include "server/schema/common/ddl_access.h"

/* Applies the IN ROLE, ROLE and ADMIN options of CREATE ROLE, and the ADD USER and DROP USER
 * clauses of ALTER GROUP. */
int role_grant_apply_options(struct ddl *d, uint32_t oid, const struct ast_list *options,
                             struct err *err) MUST_CHECK;
/* Gives the creator of a role the admin option, and what createrole_self_grant asks for. */
int role_grant_to_creator(struct ddl *d, uint32_t role, struct err *err) MUST_CHECK;
/* Removes the members of a role that is being dropped. Fails with dependent_objects_still_exist
 * (2BP01) if a membership depends on the role as its grantor. */
int role_grant_drop_role(struct ddl *d, uint32_t role, struct err *err) MUST_CHECK;
/* Removes the memberships that depend on `grantor`, for DROP OWNED. */
int role_grant_drop_owned(struct ddl *d, uint32_t grantor, struct err *err) MUST_CHECK;
/* Returns true for a setting in which a dump of release 0.15 has the options of a membership. The
 * next GRANT of that role applies and removes it. `name` may be NULL. */
bool role_grant_is_dumped_setting(const char *name);

#endif
