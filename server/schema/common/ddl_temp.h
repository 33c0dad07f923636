/* ddl_temp.h: DDL for a session's temporary schema (planner/catalog/catalog_temp.h), including
 * DISCARD TEMP and ON COMMIT.
 *
 * The schema is created with its first object. Temporary objects are kept in
 * catalog/session_catalog.h and their rows in storage/kv_temp.h, so all of them disappear with the
 * session's memory.
 *
 * Invariants:
 * 1. A permanent relation is never a view of a temporary relation, and has no foreign key to or
 *    from one.
 * 2. A committed permanent object does not depend on a temporary object in any other way either. A
 *    new object with such a dependency, for example a function that takes a temporary table's row
 *    type, becomes private to the session, whatever its schema. A permanent table or an existing
 *    shared object may have such a dependency within a transaction, but the commit fails if it
 *    remains.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_TEMP_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_TEMP_H

#include "server/session/session.h"

struct ddl;

/* Sets *oid to the session's temporary schema, creating it if necessary. Requires the TEMPORARY
 * privilege on the database. */
int ddl_temp_namespace(struct ddl *d, uint32_t *oid, struct err *err) MUST_CHECK;
/* Fails if a relation with the persistence given in `rv` cannot be created in the schema
 * `namespace_oid`. */
int ddl_temp_check_place(struct ddl *d, const struct ast_range_var *rv, uint32_t namespace_oid,
                         struct err *err) MUST_CHECK;
/* Validates and registers the ON COMMIT action of a new table. */
int ddl_temp_on_commit(struct ddl *d, const struct cat_object *table, enum ast_on_commit action,
                       struct err *err) MUST_CHECK;
/* If the view reads temporary relations, replaces *stmt by a copy that creates a temporary view,
 * and sends a notice. */
int ddl_temp_view(struct ddl *d, const struct ast_view_stmt **stmt, struct err *err) MUST_CHECK;
/* Checks a catalog change against the rules for temporary objects before it is stored. `old` is
 * NULL for a creation, and `new` is NULL for a drop. */
int ddl_temp_check_change(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                          struct err *err) MUST_CHECK;
/* Called after ddl_temp_check_change. Sets *is_kept to true if the object lives in the session's
 * private catalog, so that the caller must not write it to the shared one. */
int ddl_temp_keep(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                  bool *is_kept, struct err *err) MUST_CHECK;
/* A callback for ddl_temp_run. Fails with feature_not_supported (0A000) if the transaction leaves a
 * shared object that depends on one of the session's temporary objects. */
int ddl_temp_check_shared_dependents(struct ddl *d, const void *arg, struct err *err) MUST_CHECK;
/* Runs `work` as internal DDL in the session's transaction. It sends no notices about cascaded
 * drops. */
int ddl_temp_run(struct task *task, struct session *s,
                 int (*work)(struct ddl *d, const void *arg, struct err *err), const void *arg,
                 struct err *err) MUST_CHECK;

#endif
