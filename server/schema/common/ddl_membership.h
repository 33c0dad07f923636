/* ddl_membership.h: keeps the memberships in extensions (planner/catalog/extension_member.h) in
 * step with their objects. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_MEMBERSHIP_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_MEMBERSHIP_H

#include "planner/catalog/extension_member.h"
#include "server/schema/common/ddl_int.h"

/* Returns the OID of the extension whose script the session is running, or 0. */
uint32_t ddl_running_extension(const struct session *s);
/* Returns false for temporary objects and for those that are part of another, such as triggers. */
bool ddl_membership_is_possible(const struct ddl *d, const struct cat_object *obj);
/* Makes `obj` a member, with its current privileges as the initial ones. */
int ddl_membership_add(struct ddl *d, const struct cat_object *obj, uint32_t extension_oid,
                       struct err *err) MUST_CHECK;
/* Follows a change that ddl_put has stored. An object that a script creates becomes a member, the
 * script's grants become its initial privileges, and a dropped object loses its membership. */
int ddl_membership_follow(struct ddl *d, const struct cat_object *old,
                          const struct cat_object *current, struct err *err) MUST_CHECK;
/* Checks the existing object that OR REPLACE or IF NOT EXISTS has found, which may be NULL. A
 * script fails with object_not_in_prerequisite_state (55000) unless it is a member, because
 * another role could have created it in advance and would keep control of it. */
int ddl_membership_check_reuse(struct ddl *d, const struct cat_object *obj,
                               struct err *err) MUST_CHECK;

#endif
