/* ddl_role.c: CREATE ROLE, ALTER ROLE and DROP ROLE. */
#include <string.h>

#include "server/schema/common/ddl_access.h"
#include "server/schema/privilege/role_grant.h"
#include "server/schema/privilege/role_upgrade.h"
#include "server/security/login.h"

/* ---- attributes ---- */

/* Sets the password verifier of `role`, or removes it if `password` is NULL. */
static int set_password(struct ddl *d, struct cat_object *role, const char *password,
                        struct err *err)
{
    if (!password) {
        role->role->password = role->role->former_keys = NULL;
        return 0;
    }
    return login_set_password(d->task, d->s, role, password, err);
}

static int set_valid_until(struct ddl *d, struct cat_role *role, const char *text, struct err *err)
{
    struct datum value;
    if (type_in(&d->host.host.env, TYPE_TIMESTAMPTZ, -1, text, strlen(text), d->arena, &value, err))
        return err->code;
    role->expires = true;
    role->valid_until = value.u.i64;
    return 0;
}

static int set_attribute(struct ddl *d, struct cat_object *obj, const struct ast_def_elem *e,
                         struct err *err)
{
    struct cat_role *role = obj->role;
    const struct {
        const char *name;
        bool *flag;
    } flags[] = {{"superuser", &role->superuser},  {"canlogin", &role->login},
                 {"createdb", &role->create_db},   {"createrole", &role->create_role},
                 {"bypassrls", &role->bypass_rls}, {"isreplication", &role->replication}};
    int64_t value = 1;
    (void)ddl_int_of(e->arg, &value);
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (strcmp(e->name, flags[i].name) == 0)
            *flags[i].flag = value;
    if (strcmp(e->name, "inherit") == 0)
        role->no_inherit = !value;
    if (strcmp(e->name, "sysid") == 0)
        session_notice(d->s, "NOTICE", ERR_OK, "SYSID can no longer be specified");
    if (strcmp(e->name, "connectionlimit") == 0) {
        if (value < -1)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid connection limit: %d",
                           (int)value);
        role->is_limited = value >= 0;
        role->connection_limit = role->is_limited ? (uint32_t)value : 0;
    }
    if (strcmp(e->name, "validuntil") == 0)
        return set_valid_until(d, role, ddl_text_of(e->arg), err);
    return strcmp(e->name, "password") == 0 ? set_password(d, obj, ddl_text_of(e->arg), err) : 0;
}

static bool has_option(const struct ast_list *options, uint32_t n, const char *name)
{
    for (uint32_t i = 0; i < n; i++)
        if (strcmp(ast_to(def_elem, options->items[i])->name, name) == 0)
            return true;
    return false;
}

static int set_attributes(struct ddl *d, struct cat_object *obj, const struct ast_list *options,
                          struct err *err)
{
    bool was_unconfined = role_is_unconfined(obj->role);
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        if (has_option(options, i, e->name)) {
            err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
            return ddl_position(d, &e->node, err);
        }
        if (set_attribute(d, obj, e, err))
            return err->code;
    }

    struct cat_role *r = obj->role;
    r->is_confined = r->create_role && !was_unconfined && role_upgrade_is_possible(d->s->node);
    return 0;
}

/* A role that is not a superuser can give or take only the attributes that it has itself. */
static int check_passed_on(struct ddl *d, const struct cat_role *named, const char *verb,
                           struct err *err)
{
    const struct cat_role *own = role_attributes(d->view, d->s->role_oid);
    const char *lacked = named->superuser                          ? "SUPERUSER"
                         : named->create_db && !own->create_db     ? "CREATEDB"
                         : named->replication && !own->replication ? "REPLICATION"
                         : named->bypass_rls && !own->bypass_rls   ? "BYPASSRLS"
                                                                   : NULL;
    if (!lacked ||
        !session_require(d->s, own->superuser, err, "permission denied to %s role", verb))
        return 0;
    return err_detail(err, "Only roles with the %s attribute may %s roles with the %s attribute.",
                      lacked, verb, lacked);
}

static int check_creation(struct ddl *d, const struct cat_role *role, struct err *err)
{
    if (check_passed_on(d, role, "create", err))
        return err->code;
    return session_require(d->s, ddl_may_create_roles(d), err, "permission denied to create role");
}

int ddl_create_role(struct ddl *d, const struct ast_create_role_stmt *stmt, struct err *err)
{
    if (role_upgrade_run(d, err))
        return err->code;

    struct cat_object *obj = cat_object_create(CLASS_ROLE, 0, 0, stmt->name);
    obj->role = arena_new(obj->arena, struct cat_role);
    obj->role->login = stmt->kind == AST_ROLE_USER;
    int rc = set_attributes(d, obj, stmt->options, err);
    if (!rc)
        rc = check_creation(d, obj->role, err);
    if (!rc)
        rc = ddl_check_role_name(stmt->name, err);
    if (!rc && catalog_view_named(d->view, CLASS_ROLE, 0, stmt->name))
        rc = err_set(err, ERR_DUPLICATE_OBJECT, "role \"%s\" already exists", stmt->name);
    if (rc || ddl_oid(d, &obj->oid, err)) {
        cat_object_unref(obj);
        return err->code;
    }
    uint32_t oid = obj->oid;
    rc = ddl_put(d, NULL, obj, err);
    if (!rc)
        rc = role_grant_to_creator(d, oid, err);
    return rc ? rc : role_grant_apply_options(d, oid, stmt->options, err);
}

static int check_alteration(struct ddl *d, const struct cat_object *old,
                            const struct ast_list *options, struct err *err)
{
    uint32_t n = ast_count(options);
    struct cat_role named = {.superuser =
                                 old->role->superuser || has_option(options, n, "superuser"),
                             .create_db = has_option(options, n, "createdb"),
                             .replication = has_option(options, n, "isreplication"),
                             .bypass_rls = has_option(options, n, "bypassrls")};
    if (check_passed_on(d, &named, "alter", err))
        return err->code;
    if (n == 1 && has_option(options, n, "rolemembers"))
        return 0;
    return ddl_need_role(d, old, n == 1 && has_option(options, n, "password"), err);
}

int ddl_alter_role(struct ddl *d, const struct ast_alter_role_stmt *stmt, struct err *err)
{
    uint32_t oid;
    if (role_upgrade_run(d, err) || ddl_role(d, stmt->role, &oid, err))
        return err->code;
    /* Look up the role before waiting for the lock. If another transaction renames it meanwhile,
     * ddl_put restarts the statement. */
    const struct cat_object *old = catalog_view_object(d->view, oid);
    if (!old)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role with OID %u does not exist", oid);
    if (ddl_check_role_name(old->name, err) || check_alteration(d, old, stmt->options, err) ||
        ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(old);
    int rc = set_attributes(d, copy, stmt->options, err);
    /* The cluster's first role must stay a superuser, because the node's internal work runs as that
     * role. */
    if (!rc && oid == OID_ROLE_CAIRN && !copy->role->superuser)
        rc = err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                     "the cluster's first role must remain a superuser");
    rc = ddl_put_unless(rc, d, old, copy, err);
    return rc ? rc : role_grant_apply_options(d, oid, stmt->options, err);
}

/* ---- DROP ROLE ---- */

static int check_drop(struct ddl *d, const struct cat_object *role, struct err *err)
{
    const struct session *s = d->s;
    if (role->oid == s->role_oid || role->oid == s->settings->role_oid)
        return err_set(err, ERR_OBJECT_IN_USE, "current user cannot be dropped");
    if (role->oid == s->session_role_oid || role->oid == s->who.login_role_oid)
        return err_set(err, ERR_OBJECT_IN_USE, "session user cannot be dropped");
    if (session_require(d->s, s->who.is_superuser || !role->role->superuser, err,
                        "must be superuser to drop superusers"))
        return err->code;
    bool is_admin =
        role_is_admin(d->view, s->role_oid, role->oid) || ddl_has_implied_admin(d, role->oid);
    if (session_require(d->s, is_admin, err, "permission denied to drop role"))
        return err_detail(err,
                          "Only roles with the CREATEROLE attribute and the ADMIN option on role "
                          "\"%s\" may drop this role.",
                          role->name);
    if (role->oid < CATALOG_OID_FIRST)
        return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                       "cannot drop role %s because it is required by the database system",
                       role->name);
    return 0;
}

static int drop_role(struct ddl *d, const struct cat_object *role, struct err *err)
{
    if (check_drop(d, role, err) || ddl_lock_object(d, role->oid, KV_ACCESS_EXCLUSIVE, err) ||
        ddl_check_role_unused(d, role, err) || role_grant_drop_role(d, role->oid, err))
        return err->code;
    return ddl_put(d, role, NULL, err);
}

int ddl_drop_role(struct ddl *d, const struct ast_drop_role_stmt *stmt, struct err *err)
{
    if (role_upgrade_run(d, err))
        return err->code;

    int rc = session_require(d->s, ddl_may_create_roles(d), err, "permission denied to drop role");
    for (uint32_t i = 0; !rc && i < ast_count(stmt->roles); i++) {
        const struct ast_role_spec *spec = ast_to(role_spec, stmt->roles->items[i]);
        if (spec->kind != AST_ROLE_NAME)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "cannot use special role specifier in DROP ROLE");
        const struct cat_object *role = catalog_view_named(d->view, CLASS_ROLE, 0, spec->name);
        if (role)
            rc = drop_role(d, role, err);
        else if (stmt->missing_ok)
            session_notice(d->s, "NOTICE", ERR_OK, "role \"%s\" does not exist, skipping",
                           spec->name);
        else
            rc = err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name);
    }
    return rc;
}
