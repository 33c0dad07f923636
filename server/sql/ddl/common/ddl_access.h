/* ddl_access.h: who may change what, and the commands that say so.
 *
 * No command can forget to ask. The ways to an object by its name (ddl_find, ddl_find_index,
 * ddl_find_object, ddl_find_named) demand its owner before they lock it, and the ways to a schema
 * (ddl_namespace, ddl_namespace_for) demand CREATE; who is content with less says so. ddl_put asks
 * for the rest: USAGE of the types that an object begins to use, EXECUTE of a trigger's function.
 *
 *     ddl_access.c  these checks; a new object's default privileges
 *     ddl_owner.c   OWNER TO
 *     ddl_grant.c   GRANT, REVOKE, ALTER DEFAULT PRIVILEGES
 *     ddl_role.c    CREATE, ALTER and DROP ROLE; membership
 *     ddl_owned.c   DROP OWNED, REASSIGN OWNED; what keeps a role from being dropped
 *     ddl_policy.c  policies; ENABLE ROW LEVEL SECURITY
 *     ddl_system.c  ALTER SYSTEM
 */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_ACCESS_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_ACCESS_H

#include "server/sql/ddl/common/ddl_int.h"
#include "server/sql/session/session_role.h"

/* Beside privileges, of which one suffices: what else may be asked of who names a relation. */
enum { DDL_NEEDS_NOTHING = 0, DDL_NEEDS_OWNER = 1 << 30 };

/* ddl_find for who need not be the owner. */
int ddl_find_for(struct ddl *d, const struct ast_range_var *rv, const char *kinds,
                 enum kv_table_lock mode, bool missing_ok, uint32_t needs,
                 const struct cat_object **out, struct err *err) MUST_CHECK;
int ddl_need(struct ddl *d, const struct cat_object *obj, uint32_t needs,
             struct err *err) MUST_CHECK;
int ddl_need_columns(struct ddl *d, const struct cat_object *table, const int32_t *attnums,
                     uint32_t n, uint32_t privilege, struct err *err) MUST_CHECK;
/* What TRUNCATE, LOCK TABLE or VACUUM asks for a table of its list: nothing for one that has come
 * into it with its parent. */
uint32_t ddl_needs_of(const struct ddl *d, const struct ast_range_var *rv);
/* LOCK TABLE of a view: its owner must be allowed to lock what it reads. */
int ddl_need_locks_below(struct ddl *d, const struct cat_object *view, struct err *err) MUST_CHECK;
int ddl_need_member(struct ddl *d, uint32_t role, struct err *err) MUST_CHECK;
int ddl_need_create_db(struct ddl *d, const char *what, struct err *err) MUST_CHECK;
bool ddl_may_create_roles(const struct ddl *d);
/* What can be told from the statement alone, before it runs. */
int ddl_access_begin(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* ddl_put's: `new` is still being built. */
int ddl_access_admit(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                     struct err *err) MUST_CHECK;
/* The statement has ended, with err if rc: the audit log hears of it, and of what it has put. */
void ddl_access_end(struct ddl *d, const struct ast_node *stmt, int rc, const struct err *err);
void ddl_note_changed(struct ddl *d, uint32_t oid);
/* Until the statement ends, what it computes of a table's expressions runs as that one's owner. */
int ddl_act_as_owner(struct ddl *d, const struct cat_object *table, struct err *err) MUST_CHECK;
/* Nobody drops the role until the transaction ends. */
int ddl_use_role(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;
int ddl_need_level(struct ddl *d, const char *what, struct err *err) MUST_CHECK;
/* OWNER TO of an object that is locked; a table's sequences go with it. */
int ddl_give(struct ddl *d, const struct cat_object *obj, uint32_t owner,
             struct err *err) MUST_CHECK;
/* The same without asking whether the new owner could have made it there. */
int ddl_hand_over(struct ddl *d, const struct cat_object *obj, uint32_t owner,
                  struct err *err) MUST_CHECK;
/* The object as it is now, to be changed without keeping its users out; NULL: it is gone. */
int ddl_take(struct ddl *d, uint32_t oid, const struct cat_object **out,
             struct err *err) MUST_CHECK;

/* ---- commands ---- */

int ddl_alter_default_privileges(struct ddl *d,
                                 const struct ast_alter_default_privileges_stmt *stmt,
                                 struct err *err) MUST_CHECK;
/* GRANT or REVOKE on one of the statement's objects, which the caller has found and locked. */
int ddl_grant_on(struct ddl *d, const struct ast_grant_stmt *stmt, struct acl_subject *subject,
                 struct err *err) MUST_CHECK;
/* REVOKE ALL ... CASCADE, of an object or a holder; by a superuser, whoever has granted. */
int ddl_revoke_all(struct ddl *d, const struct cat_object *obj, uint32_t role,
                   struct err *err) MUST_CHECK;
int ddl_grant_role(struct ddl *d, const struct ast_grant_role_stmt *stmt,
                   struct err *err) MUST_CHECK;
/* May the current user rename or comment on the role; or, with `own_too`, is it itself? */
int ddl_need_role(struct ddl *d, const struct cat_object *role, bool own_too,
                  struct err *err) MUST_CHECK;
int ddl_check_role_name(const char *name, struct err *err) MUST_CHECK;
int ddl_check_role_rename(struct ddl *d, const struct cat_object *role, const char *name,
                          struct err *err) MUST_CHECK;
int ddl_drop_owned_by(struct ddl *d, const struct ast_drop_owned_stmt *stmt,
                      struct err *err) MUST_CHECK;
int ddl_reassign_owned(struct ddl *d, const struct ast_reassign_owned_stmt *stmt,
                       struct err *err) MUST_CHECK;
/* 2BP01 if it owns something, or a list or a policy names it, in any database. */
int ddl_check_role_unused(struct ddl *d, const struct cat_object *role, struct err *err) MUST_CHECK;
int ddl_alter_system(struct ddl *d, const struct ast_alter_system_stmt *stmt,
                     struct err *err) MUST_CHECK;
/* Of a backup's settings: the audit classes, unless some are chosen here, and what is revoked. Who
 * gets in, and what is enforced, stays as it is here. */
int ddl_restore_system(struct ddl *d, const struct cat_object *saved, struct err *err) MUST_CHECK;
/* ddl_drop.c: as one DROP of them all. */
int ddl_drop_all(struct ddl *d, const uint32_t *oids, uint32_t n, bool cascade,
                 struct err *err) MUST_CHECK;

#endif
