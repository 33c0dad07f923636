/* bind_access.h: collects the privileges that a statement needs and applies row security policies.
 *
 * While the binder resolves names, it records for each relation how the statement uses it: as which
 * role (the current user, or the owner of the view that names the relation), with which commands,
 * and which columns are read and written. When the whole statement is bound, bind_access_check_all
 * checks the privileges and adds the policies.
 *
 * A missing privilege is not a planning error, so PREPARE succeeds as it does in PostgreSQL. The
 * error is saved in binder.refusal and stored with the plan. A plan is made for one role and one
 * catalog version, so the privilege check of a cached plan only has to test that pointer.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_ACCESS_H
#define CAIRN_PLANNER_BIND_BIND_ACCESS_H

#include "planner/bind/binder.h"
#include "planner/catalog/privilege/acl.h"

/* A set of attribute numbers. */
struct column_set {
    uint32_t n, capacity;
    int32_t *attnums;
};

static inline bool column_set_has(const struct column_set *set, int32_t attnum)
{
    for (uint32_t i = 0; i < set->n; i++)
        if (set->attnums[i] == attnum)
            return true;
    return false;
}

/* Adds `attnum` to the set unless the set already contains it. */
void column_set_add(struct binder *b, struct column_set *set, int32_t attnum);

/* Records how a statement uses one relation, for privilege checks and row security. */
struct rel_access {
    const struct rel *rel;
    const struct cat_object *object;
    uint32_t role;
    /* The required privileges (enum acl_privilege). Any column in `read` also requires SELECT. */
    uint32_t commands;
    struct column_set read, inserted, updated;
    bool reads_whole;
    /* True if the relation is read in FROM, so that its SELECT policies must filter the rows. */
    bool is_scanned;
    /* True if the statement writes through a view that is defined on this relation. The relation
     * then needs SELECT only if the statement also reads the view. */
    bool is_passed;
    /* True once privileges were checked. Columns that policies read afterwards need no privilege.
     */
    bool is_settled;
    /* The relation whose policy refers to this relation, or NULL if the statement itself refers to
     * it. */
    const struct rel_access *within;
};

/* Starts recording the use of a relation that was looked up by name. The relation is assumed to be
 * read until bind_access_target says otherwise. */
void bind_access_named(struct binder *b, struct rel *rel);
/* Fails with object_not_in_prerequisite_state (55000) if restrict_nonsystem_relation_kind forbids
 * the relation. */
MUST_CHECK int bind_access_check_kind(const struct catalog_view *view,
                                      const struct cat_object *relation, struct err *err);
/* Records that `rel` is the target of a write instead of being read. `verb` names the command, as
 * for bind_dml_target. */
void bind_access_target(struct rel *rel, const char *verb);
/* Records that `view` is bound only so that the statement can write through it. Neither the view
 * nor the relations below it count as read. */
void bind_access_pass(struct binder *b, struct rel *view);
/* Records that a statement which names `view` actually writes to `target`, which is a table or a
 * view with INSTEAD OF triggers. */
void bind_access_through(struct binder *b, const struct rel *view, struct rel *target,
                         const char *verb);
/* Switches to the role whose privileges apply inside the view's query. Returns the previous value
 * of binder.as_role, which the caller passes to bind_access_leave_view after binding the query. */
uint32_t bind_access_enter_view(struct binder *b, const struct cat_object *view);
void bind_access_leave_view(struct binder *b, struct rel *view, uint32_t as_role);
/* Returns true if the view has the security_barrier option. */
bool bind_view_is_barrier(const struct cat_object *view);
/* Returns true if the view has the security_invoker option. */
bool bind_view_is_security_invoker(const struct cat_object *view);

/* Records that the statement reads the column. Does nothing if `column` is not a column reference.
 */
void bind_access_read(struct binder *b, const struct expr *column);
/* Records a whole-row reference to `rel`, which reads all of its columns. */
void bind_access_read_whole(struct binder *b, const struct rel *rel);
/* Records that the statement reads a system column such as tableoid, which privileges on individual
 * columns do not cover. */
void bind_access_read_system(struct binder *b, const struct rel *rel);
/* Records that the statement writes a column of `target`. `privilege` is ACL_INSERT or ACL_UPDATE.
 */
void bind_access_write(struct binder *b, const struct rel *target, uint32_t privilege,
                       int32_t attnum);
/* Checks the EXECUTE privilege on a function. The current user needs it even if the call is inside
 * a view. A failure is saved in binder.refusal. */
void bind_access_call(struct binder *b, uint32_t function);
/* Checks the USAGE privilege on the schema of a qualified function name. The binder must do this
 * because CALL and the simple expressions of routines have no plan, and the session checks schemas
 * only for plans. */
void bind_access_schema(struct binder *b, uint32_t oid);

/* Returns the single base relation to which writes on the view `rel` are passed, or NULL if `rel`
 * is not such a view. */
struct rel *bind_access_below(const struct binder *b, const struct rel *rel);
/* Saves a "permission denied" error in binder.refusal, unless an earlier one is already saved. */
void bind_access_refuse(struct binder *b, uint32_t role, const struct acl_subject *subject,
                        uint32_t privileges);

/* Checks privileges and adds row security policies for the target of a bound INSERT, UPDATE, DELETE
 * or MERGE. `stmt` is NULL for COPY. */
int bind_access_finish_write(struct binder *b, const struct ast_node *stmt, struct query *q,
                             struct err *err) MUST_CHECK;
/* Fails with the saved "permission denied" error, if there is one. Used
 * for expressions that are evaluated without a plan, since the plan normally carries that error. */
int bind_access_raise_denial(const struct binder *b, struct err *err) MUST_CHECK;
/* Checks the privileges on all relations and adds the row security policies of those that are
 * scanned. Call it after the whole statement is bound. */
int bind_access_check_all(struct binder *b, struct err *err) MUST_CHECK;

#endif
