/* ddl_temp.h: a session's temporary schema (planner/catalog/catalog_temp.h): made with its first
 * object, emptied by DISCARD, and what ON COMMIT asks for. Objects lie in
 * catalog/session_catalog.h, rows in storage/kv_temp.h: all goes with the session's memory.
 *
 * Invariants
 * 1. Nothing that lasts is a view of, or has a foreign key to or from, a temporary relation.
 * 2. Nor does it, once committed, use a temporary object in any other way. A new object that does,
 *    a function of a temporary table's row say, is the session's own too, in whichever schema. A
 *    table, or an object that others know already, may until the commit, which is then refused.
 */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_TEMP_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_TEMP_H

#include "server/sql/session/session.h"

struct ddl;

/* ---- for statements ---- */

/* DISCARD TEMP. */
int ddl_temp_discard(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* The transaction's last work: ON COMMIT DROP and DELETE ROWS, and invariant 2. */
int ddl_temp_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* It has ended, either way; what it has committed is in the catalogs. */
void ddl_temp_end(struct session *s);
/* session_above.follow_shared: ddl_temp_propagate.c. */
int ddl_temp_follow(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* ---- for this folder ---- */

/* The session's schema, made if need be. */
int ddl_temp_namespace(struct ddl *d, uint32_t *oid, struct err *err) MUST_CHECK;
/* May a relation that is written so be made in that schema? */
int ddl_temp_check_place(struct ddl *d, const struct ast_range_var *rv, uint32_t namespace_oid,
                         struct err *err) MUST_CHECK;
/* ON COMMIT of a new table. */
int ddl_temp_on_commit(struct ddl *d, const struct cat_object *table, enum ast_on_commit action,
                       struct err *err) MUST_CHECK;
/* A view of temporary relations is temporary: *stmt becomes one that says so. */
int ddl_temp_view(struct ddl *d, const struct ast_view_stmt **stmt, struct err *err) MUST_CHECK;
/* Of every change, before it is stored; either object may be NULL. */
int ddl_temp_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                   struct err *err) MUST_CHECK;
/* Then. *is_kept: by the session, instead of being stored. */
int ddl_temp_keep(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                  bool *is_kept, struct err *err) MUST_CHECK;
/* For ddl_temp_run: 0A000 if the transaction leaves a shared object that uses an own one. */
int ddl_temp_check_lent(struct ddl *d, const void *arg, struct err *err) MUST_CHECK;
/* After a statement: frees the rows that no rollback and no cursor can come back to. */
void ddl_temp_forget(struct ddl *d);
/* DDL that no statement asked for, and that tells of no CASCADE. */
int ddl_temp_run(struct task *task, struct session *s,
                 int (*work)(struct ddl *d, const void *arg, struct err *err), const void *arg,
                 struct err *err) MUST_CHECK;

#endif
