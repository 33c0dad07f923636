/* bind_access.c: records how a statement uses each relation and checks privileges on functions. */
#include "planner/bind/bind_access.h"

#include <string.h>

#include "planner/bind/bind_trace.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/relkind.h"

void column_set_add(struct binder *b, struct column_set *set, int32_t attnum)
{
    if (column_set_has(set, attnum))
        return;
    set->attnums = bind_grow(b, set->attnums, set->n, &set->capacity, sizeof *set->attnums);
    set->attnums[set->n++] = attnum;
}

static struct rel_access *make_access(struct binder *b, struct rel *rel, uint32_t role)
{
    rel->access = arena_new(b->arena, struct rel_access);
    *rel->access = (struct rel_access){.rel = rel, .object = rel->object, .role = role};
    return rel->access;
}

void bind_access_named(struct binder *b, struct rel *rel)
{
    uint32_t role = b->as_role            ? b->as_role
                    : b->view->is_trusted ? OID_ROLE_CAIRN
                                          : b->view->role_oid;
    /* A superuser needs no privilege record (struct rel_access) for a table. For a view, the record
     * is needed regardless of the user, because the view's owner must have the same privileges on
     * the underlying relations. A foreign table in a view needs the role for its user mapping. */
    bool may_need_mapping = b->as_role && (rel->object->relation->is_foreign || rel->partitioned);
    if (rel->object->relation->kind != RELKIND_VIEW && !may_need_mapping &&
        role_is_superuser(b->view, role))
        return;
    struct rel_access *access = make_access(b, rel, role);
    access->commands = ACL_SELECT;
    access->is_scanned = true;
}

int bind_access_check_kind(const struct catalog_view *view, const struct cat_object *relation,
                           struct err *err)
{
    if (!view->restricted_kinds || view->is_trusted || relation->oid < CATALOG_OID_FIRST)
        return 0;

    if (relation->relation->is_foreign && (view->restricted_kinds & RESTRICTS_FOREIGN_TABLES))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "access to non-system foreign table is restricted");
    if (cat_relkind(relation->relation) == RELKIND_VIEW &&
        (view->restricted_kinds & RESTRICTS_VIEWS))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "access to non-system view \"%s\" is restricted", relation->name);
    return 0;
}

void bind_access_target(struct rel *rel, const char *verb)
{
    if (!rel->access)
        return;
    const struct cat_object *table = rel->access->object;
    if (cat_relkind(table->relation) == RELKIND_MATVIEW && rel->access->role == table->owner) {
        /* Only REFRESH writes a materialized view as its owner. It works even if the owner has
         * revoked its own privileges, so no check is recorded. */
        rel->access = NULL;
        return;
    }
    rel->access->is_scanned = false;
    rel->access->commands = verb[0] == 'i'   ? ACL_INSERT
                            : verb[0] == 'u' ? ACL_UPDATE
                            : verb[0] == 'd' ? ACL_DELETE
                                             : 0;
}

struct rel *bind_access_below(const struct binder *b, const struct rel *rel)
{
    bool is_view =
        rel->kind == REL_SUBQUERY && rel->object && rel->object->relation->kind == RELKIND_VIEW;
    const struct join_node *from = is_view && !rel->takes_writes ? rel->query->from : NULL;
    return from && from->is_leaf ? b->rels[from->rel] : NULL;
}

void bind_access_pass(struct binder *b, struct rel *view)
{
    for (struct rel *rel = view; rel; rel = bind_access_below(b, rel)) {
        if (rel->access) {
            rel->access->commands = 0;
            rel->access->is_scanned = false;
            rel->access->is_passed = rel != view;
        }
    }
}

void bind_access_through(struct binder *b, const struct rel *view, struct rel *target,
                         const char *verb)
{
    const struct rel *table = target->through ? target->through->named : view;
    while (target->through && bind_access_below(b, table))
        table = bind_access_below(b, table);
    make_access(b, target, table->access ? table->access->role : OID_ROLE_CAIRN);
    bind_access_target(target, verb);
}

static bool has_option(const struct cat_object *view, const char *name)
{
    const struct cat_relation *r = view->relation;
    size_t len = strlen(name);
    for (uint32_t i = 0; i < r->n_options; i++) {
        const char *value = r->options[i] + len + 1;
        if (strncmp(r->options[i], name, len) == 0 && r->options[i][len] == '=')
            return strchr("ty1", value[0]) || strcmp(value, "on") == 0;
    }
    return false;
}

bool bind_view_is_barrier(const struct cat_object *view)
{
    return has_option(view, "security_barrier");
}

bool bind_view_is_security_invoker(const struct cat_object *view)
{
    return has_option(view, "security_invoker");
}

uint32_t bind_access_enter_view(struct binder *b, const struct cat_object *view)
{
    uint32_t before = b->as_role;
    b->as_role = bind_view_is_security_invoker(view) ? b->view->role_oid : view->owner;
    return before;
}

void bind_access_leave_view(struct binder *b, struct rel *view, uint32_t as_role)
{
    b->as_role = as_role;
    if (view->query)
        view->query->is_barrier = bind_view_is_barrier(view->object);
}

void bind_access_read(struct binder *b, const struct expr *column)
{
    const struct rel *rel = column->op == EXPR_COLUMN ? bind_rel(b, column->rel) : NULL;
    if (rel && b->trace)
        bind_trace_column(b, rel, column->index);
    if (rel && rel->access && !rel->access->is_settled)
        column_set_add(b, &rel->access->read, rel->columns[column->index].attnum);
}

void bind_access_read_whole(struct binder *b, const struct rel *rel)
{
    if (!rel->access || rel->access->is_settled)
        return;
    rel->access->reads_whole = true;
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (rel->columns[i].attnum > 0 && !cat_is_hidden_column(rel->columns[i].attnum))
            column_set_add(b, &rel->access->read, rel->columns[i].attnum);
}

void bind_access_read_system(struct binder *b, const struct rel *rel)
{
    if (rel->access && !rel->access->is_settled)
        column_set_add(b, &rel->access->read, REL_TABLEOID);
}

void bind_access_write(struct binder *b, const struct rel *target, uint32_t privilege,
                       int32_t attnum)
{
    struct rel_access *access = target->access;
    if (access)
        column_set_add(b, privilege == ACL_INSERT ? &access->inserted : &access->updated, attnum);
}

void bind_access_refuse(struct binder *b, uint32_t role, const struct acl_subject *subject,
                        uint32_t privileges)
{
    if (b->refusal)
        return;
    struct err *refusal = arena_new(b->arena, struct err);
    acl_refuse(b->view, role, subject, privileges, refusal);
    b->refusal = refusal;
}

int bind_access_raise_denial(const struct binder *b, struct err *err)
{
    if (!b->refusal)
        return 0;
    *err = *b->refusal;
    return err->code;
}

void bind_access_schema(struct binder *b, uint32_t oid)
{
    struct acl_subject schema;
    uint32_t role = b->view->role_oid;
    if (!b->view_depth && !b->view->is_trusted &&
        acl_subject_find(b->view, ACL_OF_SCHEMA, oid, &schema) &&
        !(acl_rights(b->view, role, &schema) & ACL_USAGE))
        bind_access_refuse(b, role, &schema, ACL_USAGE);
}

void bind_access_call(struct binder *b, uint32_t function)
{
    struct acl_subject subject;
    uint32_t role = b->view->role_oid;
    if (!role_is_superuser(b->view, role) &&
        acl_subject_find(b->view, ACL_OF_FUNCTION, function, &subject) &&
        !(acl_rights(b->view, role, &subject) & ACL_EXECUTE))
        bind_access_refuse(b, role, &subject, ACL_EXECUTE);
}
