/* ddl_large_object.h: GRANT and COMMENT on large objects.
 *
 * A large object is rows (statement/large_store.h). The few that have a list or a comment get a
 * holder in the catalog (acl.h), by which sessions are let in and roles kept from being dropped.
 * The column lomacl is a copy of its list, for pg_dump.
 *
 * Invariant: who changes a holder has locked its object's row.
 */
#ifndef CAIRN_SERVER_SQL_DDL_PRIVILEGE_DDL_LARGE_OBJECT_H
#define CAIRN_SERVER_SQL_DDL_PRIVILEGE_DDL_LARGE_OBJECT_H

#include "server/sql/ddl/common/ddl_int.h"

/* GRANT, REVOKE and COMMENT on one; and a DROP, which no user can write: lo_unlink's. */
bool ddl_large_handles(const struct ast_node *stmt);
int ddl_large_run(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* After any other statement: holders and copies follow new owners, and roles' new names. */
int ddl_large_follow(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;

#endif
