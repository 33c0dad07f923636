/* ddl_large_object.h: GRANT, REVOKE and COMMENT on large objects.
 *
 * A large object is stored as table rows (large_object/large_store.h). One that has an ACL or a
 * comment also gets a holder object in the catalog (acl.h). The holder is used for permission
 * checks, and keeps the roles that it names from being dropped. The column lomacl contains a copy
 * of the ACL for pg_dump.
 *
 * Invariant: a transaction that changes a holder has locked the row of its large object.
 */
#ifndef CAIRN_SERVER_SCHEMA_PRIVILEGE_DDL_LARGE_OBJECT_H
#define CAIRN_SERVER_SCHEMA_PRIVILEGE_DDL_LARGE_OBJECT_H

#include "server/schema/common/ddl_int.h"

/* Returns whether `stmt` is a GRANT, REVOKE or COMMENT on a large object, or the internal DROP that
 * lo_unlink issues. ddl_large_run executes these statements. */
bool ddl_large_handles(const struct ast_node *stmt);
int ddl_large_run(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Called after every DDL statement. If the statement changed the owner of large objects or renamed
 * a role, updates the catalog objects that store their ACLs, and the copies of these ACLs in
 * pg_largeobject_metadata.lomacl. */
int ddl_large_follow(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;

#endif
