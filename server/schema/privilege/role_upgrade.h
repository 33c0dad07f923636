/* role_upgrade.h: lets a role that got CREATEROLE before cluster version 16 keep managing the
 * ordinary roles.
 *
 * Such a holder has no ADMIN options, because CREATEROLE alone was enough. It is *unconfined*, and
 * counts as an administrator of every ordinary role. role.h defines both terms.
 *
 * From cluster version 16 on, every holder is confined before any role or membership changes, and
 * gets real ADMIN options. They therefore cover exactly the roles that existed at the finalization,
 * or in a restored backup. They are no memberships (role.h), so login rules and policies treat the
 * holder as before.
 */
#ifndef CAIRN_SERVER_SCHEMA_PRIVILEGE_ROLE_UPGRADE_H
#define CAIRN_SERVER_SCHEMA_PRIVILEGE_ROLE_UPGRADE_H

#include "server/schema/common/ddl_access.h"

/* Returns true if the cluster version allows roles to be confined. */
bool role_upgrade_is_possible(const struct sql_node *node);
/* Confines all holders in the statement's transaction, if the cluster version allows it. */
int role_upgrade_run(struct ddl *d, struct err *err) MUST_CHECK;

#endif
