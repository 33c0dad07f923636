/* dump_warning.c: finds the features of later versions that a dump would lose. */
#include "server/sql/builtin/dump_warning.h"

#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/role.h"

enum { PG_AUTH_MEMBERS = 1261, PG_FOREIGN_DATA_WRAPPER = 2328 };

static void warn_of_lost_options(struct session *s)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = role_next(&s->view, &at));) {
        for (uint32_t i = 0; i < member->role->n_memberships; i++) {
            const struct cat_membership *m = &member->role->memberships[i];
            const char *role = role_name(&s->view, m->role);
            bool loses_inherit = member->role->no_inherit ? m->always_inherits : m->never_inherits;
            const char *inherit = m->never_inherits ? "INHERIT FALSE" : "INHERIT TRUE";
            if (role && (loses_inherit || m->forbids_set))
                session_notice(s, "WARNING", ERR_WARNING,
                               "the dump omits %s%s%s from the grant of role \"%s\" to \"%s\"",
                               loses_inherit ? inherit : "",
                               loses_inherit && m->forbids_set ? " and " : "",
                               m->forbids_set ? "SET FALSE" : "", role, member->name);
        }
    }
}

static void warn(struct session *s, const struct cat_object *obj, const char *feature,
                 const char *name)
{
    struct err warning;
    if (obj->relation)
        err_set(&warning, ERR_WARNING, "the dump omits %s \"%s\" in relation \"%s.%s\"", feature,
                name, catalog_view_namespace_name(&s->view, obj->namespace_oid), obj->name);
    else
        err_set(&warning, ERR_WARNING, "the dump omits %s \"%s\" in default privileges", feature,
                name);
    err_hint(&warning, "Run pg_dump 18 with PGOPTIONS='-c postgresql_version=18'.");
    session_notice_err(s, "WARNING", &warning);
}

static void warn_of_privileges(struct session *s, const struct cat_object *obj)
{
    const struct acl *acl = acl_stored(obj, 0);
    for (uint32_t i = 0; acl && i < acl->n; i++) {
        const struct acl_item *item = &acl->items[i];
        const char *grantee = role_name(&s->view, item->grantee);
        if (item->privileges & ACL_MAINTAIN && item->grantee != obj->owner)
            warn(s, obj, "MAINTAIN for role", grantee ? grantee : "public");
    }
}

static void warn_of_relation(struct session *s, const struct cat_object *obj)
{
    const struct cat_relation *r = obj->relation;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped)
            continue;
        if (c->is_virtual)
            warn(s, obj, "VIRTUAL from column", c->name);
        if (c->null_constraint.not_valid)
            warn(s, obj, "NOT NULL NOT VALID from column", c->name);
        else if (c->not_null && c->null_constraint.no_inherit)
            warn(s, obj, "NO INHERIT from NOT NULL of column", c->name);
        else if (c->not_null && c->null_constraint.is_explicit)
            warn(s, obj, "the name of NOT NULL of column", c->name);
    }
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].has_period && r->constraints[i].kind != 'f')
            warn(s, obj, "WITHOUT OVERLAPS from constraint", r->constraints[i].name);
    warn_of_privileges(s, obj);
}

void dump_warning_send(struct session *s, uint32_t table_oid)
{
    const char *program = s->settings->s.application_name;
    const struct cat_object *obj;
    if (s->view.pg_version >= PG_18)
        return;
    if (table_oid == PG_AUTH_MEMBERS && strcmp(program, "pg_dumpall") == 0)
        warn_of_lost_options(s);
    if (table_oid != PG_FOREIGN_DATA_WRAPPER || strcmp(program, "pg_dump") != 0)
        return;
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_RELATION, &at));) {
        if (!temp_is_schema(&s->view, obj->namespace_oid))
            warn_of_relation(s, obj);
        task_tick(task_running(), obj->relation->n_columns);
    }
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_DEFAULT_ACL, &at));)
        warn_of_privileges(s, obj);
}
