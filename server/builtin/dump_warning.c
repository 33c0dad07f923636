/* dump_warning.c: finds the features of later versions that a dump would lose. */
#include "server/builtin/dump_warning.h"

#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/object_name.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/privilege/dumped_grant.h"
#include "planner/catalog/role.h"
#include "planner/catalog/system_table.h"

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

static int refuse(const struct session *s, const struct cat_object *obj, const char *feature,
                  const char *name, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "a dump under version 15 would lose %s \"%s\"", feature,
            name);
    if (obj->relation)
        err_detail(err, "It belongs to relation \"%s.%s\".",
                   catalog_view_namespace_name(&s->view, obj->namespace_oid), obj->name);
    else
        err_detail(err, "It is a default privilege.");
    return err_hint(err, "Run pg_dump 18 with PGOPTIONS='-c postgresql_version=18'.");
}

/* A complete set of privileges is dumped as ALL, which includes MAINTAIN under version 18. */
static int check_privileges(const struct session *s, const struct cat_object *obj, struct err *err)
{
    const struct acl *acl = acl_stored(obj, 0);
    for (uint32_t i = 0; acl && i < acl->n; i++) {
        const struct acl_item *item = &acl->items[i];
        const char *grantee = role_name(&s->view, item->grantee);
        if (item->privileges & ACL_MAINTAIN && item->grantee != obj->owner &&
            item->privileges != acl_all(ACL_OF_TABLE))
            return refuse(s, obj, "MAINTAIN of role", grantee ? grantee : "public", err);
    }
    return 0;
}

/* A name in a column definition does not count, because version 15 accepts and ignores it. */
static bool has_own_constraint_name(const struct cat_object *obj, const struct cat_column *c)
{
    const struct cat_not_null *own = &c->null_constraint;
    if (!c->not_null || !own->is_explicit || own->inherited || !own->name)
        return false;
    struct arena arena;
    arena_init(&arena, NULL);
    bool differs = strcmp(own->name, object_name_make(&arena, obj->name, c->name, "not_null")) != 0;
    arena_done(&arena);
    return differs;
}

static int check_relation(struct session *s, const struct cat_object *obj, struct err *err)
{
    const struct cat_relation *r = obj->relation;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped)
            continue;
        if (c->null_constraint.not_valid)
            return refuse(s, obj, "NOT NULL NOT VALID of column", c->name, err);
        if (c->not_null && c->null_constraint.no_inherit)
            return refuse(s, obj, "NOT NULL NO INHERIT of column", c->name, err);
        if (c->is_virtual)
            return refuse(s, obj, "VIRTUAL of column", c->name, err);
        if (c->not_null && c->null_constraint.comment)
            return refuse(s, obj, "the comment on constraint", c->null_constraint.name, err);
        if (has_own_constraint_name(obj, c))
            return refuse(s, obj, "the name of constraint", c->null_constraint.name, err);
    }
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].has_period && r->constraints[i].kind != 'f')
            return refuse(s, obj, "WITHOUT OVERLAPS of constraint", r->constraints[i].name, err);
    return check_privileges(s, obj, err);
}

static bool is_running(const struct session *s, const char *start)
{
    return strncmp(s->statement_text, start, strlen(start)) == 0;
}

int dump_warning_send(struct session *s, uint32_t table_oid, struct err *err)
{
    const struct cat_object *obj;
    if (s->view.pg_version >= PG_18)
        return 0;
    if (table_oid == PG_AUTH_MEMBERS && is_running(s, "SELECT ur.rolname AS role"))
        warn_of_lost_options(s);
    if (table_oid != PG_FOREIGN_DATA_WRAPPER || !is_running(s, "SELECT tableoid, oid, fdwname, "))
        return 0;
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_RELATION, &at));) {
        if (!temp_is_schema(&s->view, obj->namespace_oid) && check_relation(s, obj, err))
            return err->code;
        task_tick(task_running(), obj->relation->n_columns);
    }
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_DEFAULT_ACL, &at));)
        if (check_privileges(s, obj, err))
            return err->code;
    return 0;
}

void dump_warning_add_settings(struct session *s, struct system_rows *rows)
{
    const struct cat_object *member;
    struct arena arena;
    if (s->view.pg_version >= PG_18 ||
        !is_running(s, "SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setdatabase = 0 AND "
                       "setrole = (SELECT oid FROM "))
        return;
    arena_init(&arena, &s->account);
    for (uint64_t at = 0; (member = role_next(&s->view, &at));) {
        for (uint32_t i = 0; i < member->role->n_memberships; i++) {
            const char *setting =
                dumped_grant_describe(&s->view, member, member->role->memberships[i].role, &arena);
            if (!setting)
                continue;
            system_row_begin(rows);
            system_row_int(rows, "setdatabase", 0);
            system_row_int(rows, "setrole", member->oid);
            system_row_parsed(rows, "setconfig", arena_printf(&arena, "{\"%s\"}", setting));
        }
    }
    arena_done(&arena);
}
