/* dump_check.c: finds the features of later versions that a dump would lose. */
#include "server/builtin/dump_check.h"

#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/object_name.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/role.h"

enum { PG_AUTH_MEMBERS = 1261, PG_FOREIGN_DATA_WRAPPER = 2328 };

static int refuse(const struct session *s, const struct cat_object *obj, const char *feature,
                  const char *name, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "a dump under version 15 would lose %s \"%s\"", feature,
            name);
    if (obj->relation)
        err_detail(err, "It belongs to relation \"%s.%s\".",
                   catalog_view_namespace_name(&s->view, obj->namespace_oid), obj->name);
    else if (obj->role)
        err_detail(err, "It was granted to role \"%s\".", obj->name);
    else if (obj->class_oid == CLASS_DEFAULT_ACL)
        err_detail(err, "It is a default privilege.");
    return err_hint(err, "Run %s 18 with PGOPTIONS='-c postgresql_version=18'.",
                    obj->role ? "pg_dumpall" : "pg_dump");
}

/* ---- roles ---- */

/* A restored grant allows SET ROLE and follows the member's INHERIT attribute. The grants of one
 * role by several grantors add up. */
static int check_memberships(const struct session *s, const struct cat_object *member,
                             struct err *err)
{
    const struct cat_role *r = member->role;
    const struct cat_membership *end = r->memberships + r->n_memberships;
    for (const struct cat_membership *m = r->memberships; m < end; m++) {
        bool inherits = false, may_set = false;
        for (const struct cat_membership *same = r->memberships; same < end; same++) {
            if (same->role != m->role)
                continue;
            inherits |= same->always_inherits || (!same->never_inherits && !r->no_inherit);
            may_set |= !same->forbids_set;
        }
        task_tick(task_running(), r->n_memberships);

        const char *role = role_name(&s->view, m->role);
        if (role && (inherits == r->no_inherit || !may_set))
            return refuse(s, member, "the options of a membership in role", role, err);
    }
    return 0;
}

static int check_roles(const struct session *s, struct err *err)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = catalog_view_next(&s->view, CLASS_ROLE, &at));)
        if (check_memberships(s, member, err))
            return err->code;
    return 0;
}

/* ---- the objects of a database ---- */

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

static int check_locales(const struct session *s, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(&s->view, s->db_oid);
    struct database_locale locale = obj ? database_locale_get(obj) : (struct database_locale){0};
    if (obj && database_locale_tailoring(&locale))
        return refuse(s, obj, "the ICU rules of database", obj->name, err);
    /* The other locales of the built-in provider have an equivalent in the C library. */
    if (obj && locale.builtin && strcmp(locale.builtin, "PG_UNICODE_FAST") == 0)
        return refuse(s, obj, "the provider of database", obj->name, err);

    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_COLLATION, &at));) {
        struct collation c;
        if (temp_is_schema(&s->view, obj->namespace_oid) || !collation_get(&s->view, obj->oid, &c))
            continue;
        if (collation_tailoring(&c))
            return refuse(s, obj, "the rules of collation", obj->name, err);
    }
    return 0;
}

static int check_database(struct session *s, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_RELATION, &at));) {
        if (!temp_is_schema(&s->view, obj->namespace_oid) && check_relation(s, obj, err))
            return err->code;
        task_tick(task_running(), obj->relation->n_columns);
    }
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_DEFAULT_ACL, &at));)
        if (check_privileges(s, obj, err))
            return err->code;
    for (uint64_t at = 0; (obj = catalog_view_next(&s->view, CLASS_PUBLICATION, &at));)
        if (publication_get_options(obj).has_generated)
            return refuse(s, obj, "the generated columns of publication", obj->name, err);
    return check_locales(s, err);
}

static bool is_running(const struct session *s, const char *start)
{
    return strncmp(s->statement_text, start, strlen(start)) == 0;
}

int dump_check_scan(struct session *s, uint32_t table_oid, struct err *err)
{
    if (s->view.pg_version >= PG_18)
        return 0;
    if (table_oid == PG_AUTH_MEMBERS && is_running(s, "SELECT ur.rolname AS role"))
        return check_roles(s, err);
    if (table_oid == PG_FOREIGN_DATA_WRAPPER && is_running(s, "SELECT tableoid, oid, fdwname, "))
        return check_database(s, err);
    return 0;
}
