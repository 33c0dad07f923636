/* bind_access.h: the privileges that a statement needs, and the policies that hold for it.
 *
 * While names are bound, each relation collects what is done with it: as whom (the current user,
 * or the owner of the view that names it), by which commands, and which columns are read and
 * written. bind_access_settle then judges it all, and adds the policies.
 *
 * A privilege that is missing is no error of planning: PREPARE succeeds, as in PostgreSQL. It is
 * left in binder.refusal and goes with the plan, which is made for one role and one version of the
 * catalog: so running a cached plan costs the test of one pointer.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_ACCESS_H
#define CAIRN_PLANNER_BIND_BIND_ACCESS_H

#include "planner/bind/binder.h"
#include "planner/catalog/privilege/acl.h"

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

void column_set_add(struct binder *b, struct column_set *set, int32_t attnum);

struct rel_access {
    const struct rel *rel;
    const struct cat_object *object;
    uint32_t role;
    uint32_t commands; /* enum acl_privilege; SELECT follows from `read` too */
    struct column_set read, inserted, updated;
    bool reads_whole;
    bool is_scanned; /* its rows come from FROM: the policies for reading are its guard */
    bool is_passed;  /* below a view that is written: it is read only if that is */
    bool is_settled; /* what its policies read is not asked of the role */
    /* Whose policy has named it; NULL: the statement has. */
    const struct rel_access *within;
};

/* A relation that was found by its name, to be read. */
void bind_access_named(struct binder *b, struct rel *rel);
/* It is written instead. verb: as for bind_dml_target. */
void bind_access_target(struct rel *rel, const char *verb);
/* `view` is bound only to be written through: it and what lies below it are not read. */
void bind_access_pass(struct binder *b, struct rel *view);
/* `target` is what a statement that names the view writes: a table, or a view with triggers. */
void bind_access_through(struct binder *b, const struct rel *view, struct rel *target,
                         const char *verb);
/* Around the binding of a view's query: returns what binder.as_role is to be afterwards. */
uint32_t bind_access_enter_view(struct binder *b, const struct cat_object *view);
void bind_access_leave_view(struct binder *b, struct rel *view, uint32_t as_role);
bool bind_view_is_barrier(const struct cat_object *view);
bool bind_view_is_invokers(const struct cat_object *view);

/* A name has meant this column; anything else is let be. */
void bind_access_read(struct binder *b, const struct expr *column);
void bind_access_read_whole(struct binder *b, const struct rel *rel);
/* tableoid, which no column's list allows. */
void bind_access_read_system(struct binder *b, const struct rel *rel);
/* privilege: ACL_INSERT or ACL_UPDATE. */
void bind_access_write(struct binder *b, const struct rel *target, uint32_t privilege,
                       int32_t attnum);
/* EXECUTE, which the current user needs even within a view. */
void bind_access_call(struct binder *b, uint32_t function);
/* USAGE of the schema that a call names: CALL and the formulas of routines have no plan whose names
 * the session would look through. */
void bind_access_schema(struct binder *b, uint32_t oid);

/* The one relation that a view's writes go on to; NULL: `rel` is no such view. */
struct rel *bind_access_below(const struct binder *b, const struct rel *rel);
/* The first one stays. */
void bind_access_refuse(struct binder *b, uint32_t role, const struct acl_subject *subject,
                        uint32_t privileges);

/* An INSERT, UPDATE, DELETE or MERGE is bound; stmt NULL: a COPY. */
int bind_access_finish_write(struct binder *b, const struct ast_node *stmt, struct query *q,
                             struct err *err) MUST_CHECK;
/* For an expression that is computed without a plan, which would have carried the refusal. */
int bind_access_verdict(const struct binder *b, struct err *err) MUST_CHECK;
/* The whole statement is bound. */
int bind_access_settle(struct binder *b, struct err *err) MUST_CHECK;

#endif
