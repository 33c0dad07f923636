/* ddl_access.h: permission checks for DDL, and the commands that manage roles and privileges.
 *
 * The checks are built into the lookup functions, so that no command can omit them. The functions
 * that find an object by name (ddl_find, ddl_find_index, ddl_find_object, ddl_find_named) require
 * ownership before they lock it. Those that find a schema (ddl_namespace, ddl_namespace_for)
 * require CREATE. A command that needs less must say so explicitly. ddl_put checks the rest, such
 * as USAGE on the types that an object starts to use and EXECUTE on a trigger's function.
 *
 *     ddl_access.c               these checks, and the default privileges of new objects
 *     ../privilege/ddl_owner.c   OWNER TO
 *     ../privilege/ddl_grant.c   GRANT, REVOKE, ALTER DEFAULT PRIVILEGES
 *     ../ddl_role.c              CREATE, ALTER and DROP ROLE
 *     ../privilege/role_grant.c  role membership
 *     ../ddl_owned.c             DROP OWNED, REASSIGN OWNED, and dependencies of a role
 *     ../table/ddl_policy.c      policies, and ENABLE ROW LEVEL SECURITY
 *     ../ddl_system.c            ALTER SYSTEM
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_ACCESS_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_ACCESS_H

#include "server/schema/common/ddl_int.h"
#include "server/session/session_role.h"

/* Special values for a `needs` argument. Any other value is a mask of privileges, of which the user
 * must have at least one. */
enum { DDL_NEEDS_NOTHING = 0, DDL_NEEDS_OWNER = 1 << 30 };

/* Finds and locks a relation like ddl_find, but requires `needs` instead of ownership. */
int ddl_find_for(struct ddl *d, const struct ast_range_var *rv, const char *kinds,
                 enum kv_table_lock mode, bool missing_ok, uint32_t needs,
                 const struct cat_object **out, struct err *err) MUST_CHECK;
/* Fails unless the current user satisfies `needs` on `obj`. */
int ddl_need(struct ddl *d, const struct cat_object *obj, uint32_t needs,
             struct err *err) MUST_CHECK;
/* Fails unless the current user has `privilege` on `table` or on all the listed columns. */
int ddl_need_columns(struct ddl *d, const struct cat_object *table, const int32_t *attnums,
                     uint32_t n, uint32_t privilege, struct err *err) MUST_CHECK;
/* Returns what TRUNCATE, LOCK TABLE or VACUUM requires for the table `rv` in its list. A partition
 * or child table that was added to the list because of its parent requires nothing. */
uint32_t ddl_needs_of(const struct ddl *d, const struct ast_range_var *rv);
/* For LOCK TABLE on a view, checks that the view's owner may lock the relations that it reads. For
 * a security invoker view, the current user is checked instead. */
int ddl_need_locks_below(struct ddl *d, const struct cat_object *view, struct err *err) MUST_CHECK;
/* Fails unless the current user is a member of `role`. */
int ddl_need_member(struct ddl *d, uint32_t role, struct err *err) MUST_CHECK;
/* Fails unless the current user is a superuser or has CREATEDB. `what` is the verb for the error
 * message. */
int ddl_need_create_db(struct ddl *d, const char *what, struct err *err) MUST_CHECK;
bool ddl_may_create_roles(const struct ddl *d);
/* Returns true if memberships follow PostgreSQL 16 and later. That is so if the session, its role,
 * its database or the cluster is set to version 18, so SET cannot lift the rules. */
bool ddl_tracks_grantors(const struct ddl *d);
/* Returns true if a stored setting is postgresql_version = 18. */
bool ddl_setting_selects_18(const struct cat_setting *setting);
/* Returns true if a role or database, which may be NULL, is set to version 18 in that database. */
bool ddl_is_set_to_18(const struct cat_object *obj, uint32_t db_oid);
/* Returns true if the current user administers `role` only because it is unconfined (role.h). */
bool ddl_has_implied_admin(const struct ddl *d, uint32_t role);
/* Returns true if the current user may vacuum, reindex, cluster or refresh `table`. */
bool ddl_may_maintain(const struct ddl *d, const struct cat_object *table);
/* Checks the permissions that can be determined from the statement alone, before it runs. */
int ddl_access_begin(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Checks the permissions needed to store `new`, and gives a newly created object its default
 * privileges. ddl_put calls this while `new` can still be modified. */
int ddl_access_check_object(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                            struct err *err) MUST_CHECK;
/* Writes the finished statement and the objects that it changed to the audit log. If `rc` is
 * nonzero, `err` describes the failure. */
void ddl_access_end(struct ddl *d, const struct ast_node *stmt, int rc, const struct err *err);
/* Adds an object to those that the audit log lists for this statement. */
void ddl_note_changed(struct ddl *d, uint32_t oid);
/* Makes the session act as the owner of `table` until the statement ends, so that the table's
 * expressions run with the owner's privileges. */
int ddl_act_as_owner(struct ddl *d, const struct cat_object *table, struct err *err) MUST_CHECK;
/* Locks the role `oid` so that it cannot be dropped until the transaction ends. Fails if it has
 * already been dropped. */
int ddl_use_role(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;
/* Changes the owner of `obj`, which must be locked, after checking that the current user may
 * transfer it to `owner`. A table's owned sequences change owner with it. */
int ddl_change_owner(struct ddl *d, const struct cat_object *obj, uint32_t owner,
                     struct err *err) MUST_CHECK;
/* Changes the owner of `obj` like ddl_change_owner, but without the permission checks, such as
 * whether the new owner may create objects in its schema. */
int ddl_change_owner_unchecked(struct ddl *d, const struct cat_object *obj, uint32_t owner,
                               struct err *err) MUST_CHECK;
/* Locks the catalog row of the object `oid` for a change, without blocking the object's users. Sets
 * *out to its current version, or to NULL if it has been dropped. */
int ddl_take(struct ddl *d, uint32_t oid, const struct cat_object **out,
             struct err *err) MUST_CHECK;

/* ---- commands ---- */

/* Executes the GRANT or REVOKE `stmt` on one of its objects, which the caller has found and locked.
 */
int ddl_grant_on(struct ddl *d, const struct ast_grant_stmt *stmt, struct acl_subject *subject,
                 struct err *err) MUST_CHECK;
/* Does REVOKE ALL ... FROM `role` CASCADE on `obj`, which is an ordinary catalog object or one that
 * only stores the ACL of something else, such as a large object. If the current user is a
 * superuser, the grants of every grantor are removed. */
int ddl_revoke_all(struct ddl *d, const struct cat_object *obj, uint32_t role,
                   struct err *err) MUST_CHECK;
/* Fails unless the current user may alter, rename or comment on `role`. If `own_too` is set, users
 * may also act on their own role. */
int ddl_need_role(struct ddl *d, const struct cat_object *role, bool own_too,
                  struct err *err) MUST_CHECK;
/* Fails if `name` is reserved, which means that it starts with "pg_". */
int ddl_check_role_name(const char *name, struct err *err) MUST_CHECK;
int ddl_check_role_rename(struct ddl *d, const struct cat_object *role, const char *name,
                          struct err *err) MUST_CHECK;
/* Fails with dependent_objects_still_exist (2BP01) if `role` owns an object, or is named in an ACL
 * or a policy, in any database. */
int ddl_check_role_unused(struct ddl *d, const struct cat_object *role, struct err *err) MUST_CHECK;
/* Restores cluster settings from the backup's object `saved`. It takes the audit classes unless
 * this cluster has set its own, and merges the revoked certificates. The login rules and the
 * privilege enforcement mode of this cluster are kept. */
int ddl_restore_system(struct ddl *d, const struct cat_object *saved, struct err *err) MUST_CHECK;
/* Fails with the reason if a setting of `saved` restricts or records access, and would not be in
 * effect after the restore. `has_settings` says whether ddl_restore_system will be called. */
int ddl_check_restored_protection(struct ddl *d, const struct cat_object *saved,
                                  const struct cat_setting *setting, bool has_settings,
                                  struct err *err) MUST_CHECK;
/* Drops the given objects as if a single DROP statement listed them all. Defined in ddl_drop.c. */
int ddl_drop_all(struct ddl *d, const uint32_t *oids, uint32_t n, bool cascade,
                 struct err *err) MUST_CHECK;
/* Fails with 42501 unless the current role owns one of the two types of a cast. */
int ddl_need_cast(struct ddl *d, uint32_t from, uint32_t to, struct err *err) MUST_CHECK;

#endif
